//! Changes the capacities of nodes, and the needs of resources.

use std::str::FromStr;

use lockstep_engine::parse::{Document, ElementId};

use super::nvpairs::Pairs;

/// `NAME=NUMBER`; or `NAME=`, which removes the amount.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Amount {
    name: String,
    value: Option<i32>,
}

impl FromStr for Amount {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (name, value) = text
            .split_once('=')
            .filter(|(name, _)| !name.is_empty())
            .ok_or("write NAME=NUMBER, for example cpu=2")?;
        // The engine would read `4G` as 4.
        let number = value.parse().ok().filter(|number| *number >= 0);
        if number.is_none() && !value.is_empty() {
            return Err(format!(
                "'{value}' is not a whole number from 0 to {}, without a unit",
                i32::MAX
            ));
        }
        Ok(Self { name: name.to_owned(), value: number })
    }
}

/// Sets what a node has, or what a primitive needs.
pub fn set(cib: &mut Document, of: ElementId, amounts: &[Amount]) {
    let pairs = Pairs { of, sets: "utilization" };
    for Amount { name, value } in amounts {
        match value {
            Some(value) => pairs.set(cib, name, &value.to_string()),
            None => _ = pairs.remove(cib, name),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_amount_is_a_plain_number_or_nothing() {
        let value = |text: &str| text.parse::<Amount>().map(|amount| amount.value).ok();
        assert_eq!(
            ["cpu=2", "cpu=0", "cpu="].map(value),
            [Some(Some(2)), Some(Some(0)), Some(None)]
        );
        for wrong in ["cpu", "=2", "memory=4G", "cpu=-1", "cpu=1.5", "cpu=2147483648"] {
            assert_eq!(value(wrong), None, "{wrong}");
        }
    }
}
