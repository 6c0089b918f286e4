//! ISO 8601 durations: `P1Y2M3DT4H5M6S`.

use crate::base::scan::is_space;

/// A length of calendar time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Span {
    pub years: i32,
    pub months: i32,
    /// Days, including weeks.
    pub days: i32,
    /// Seconds, including hours and minutes.
    pub seconds: i32,
}

/// Why a text is not a duration.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SpanError {
    #[error("it does not begin with 'P'")]
    NotADuration,
    #[error("nothing follows the 'P'")]
    Empty,
    #[error("a number is expected")]
    NumberExpected,
    #[error("a number has no unit (Y, M, W, D, H, M or S)")]
    UnitExpected,
    #[error("a number is too large")]
    TooLarge,
    #[error("its length is zero")]
    Zero,
}

impl Span {
    /// Reads a duration, up to the end of the text, white space or `/`. Its parts may have any
    /// order. `M` means minutes after the `T`.
    ///
    /// # Errors
    /// The text is not a duration, or its length is zero.
    pub fn parse(text: &str) -> Result<Self, SpanError> {
        let text = text.strip_prefix('P').ok_or(SpanError::NotADuration)?;
        if text.chars().next().is_none_or(is_space) {
            return Err(SpanError::Empty);
        }
        let end = text.find(|c| c == '/' || is_space(c)).unwrap_or(text.len());
        let mut rest = &text[..end];
        let mut span = Self::default();
        let mut in_time = false;
        while !rest.is_empty() {
            if let Some(after) = rest.strip_prefix('T') {
                (in_time, rest) = (true, after);
                continue;
            }
            let (value, after) = scan_value(rest)?;
            let mut unit = after.chars();
            span.set(unit.next(), value, in_time)?;
            rest = unit.as_str();
        }
        if span == Self::default() { Err(SpanError::Zero) } else { Ok(span) }
    }

    fn set(&mut self, unit: Option<char>, value: i32, in_time: bool) -> Result<(), SpanError> {
        let (field, scale) = match unit {
            Some('Y') => {
                self.years = value;
                return Ok(());
            }
            Some('M') if !in_time => {
                self.months = value;
                return Ok(());
            }
            Some('W') => (&mut self.days, 7),
            Some('D') => (&mut self.days, 1),
            Some('H') => (&mut self.seconds, 3600),
            Some('M') => (&mut self.seconds, 60),
            Some('S') => (&mut self.seconds, 1),
            _ => return Err(SpanError::UnitExpected),
        };
        let sum = i64::from(*field) + i64::from(value) * scale;
        *field = i32::try_from(sum).map_err(|_| SpanError::TooLarge)?;
        Ok(())
    }

    /// The length in seconds, as Pacemaker calculates it: years and days count from 1, as in dates.
    /// So `P2D` is one day, and `P1D` and `P1Y` are 0. A month has 30 days. Negative years, months
    /// and days count as 0.
    pub fn length_s(&self) -> i64 {
        let whole_years = i64::from(self.years.max(1) - 1);
        let leap_days = whole_years / 4 - whole_years / 100 + whole_years / 400;
        let months = i64::from(self.months.max(0));
        let days = i64::from(self.days.max(1) - 1);
        let days = 365 * whole_years + leap_days + 30 * months + days;
        days * 24 * 60 * 60 + i64::from(self.seconds)
    }
}

/// A number of up to ten digits after an optional sign (`:` is accepted as one), and the rest.
fn scan_value(text: &str) -> Result<(i32, &str), SpanError> {
    let unsigned = text.trim_prefix(['-', '+', ':']);
    let len = unsigned.bytes().take(10).take_while(u8::is_ascii_digit).count();
    if len == 0 {
        return Err(SpanError::NumberExpected);
    }
    let (digits, rest) = unsigned.split_at(len);
    let value: i32 = digits.parse().map_err(|_| SpanError::TooLarge)?;
    Ok((if text.starts_with('-') { -value } else { value }, rest))
}
