//! Login tokens and sessions. They are kept in memory, as digests, and their number is limited.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use lockstep_consensus::tls::sha256;
use tokio::time::Instant;

/// Lifetime of a token.
pub(super) const TOKEN_LIFE: Duration = Duration::from_secs(5 * 60);
/// Lifetime of a session, whether it is used or not: a long shift.
pub(super) const SESSION_LIFE: Duration = Duration::from_secs(12 * 3600);
/// Maximum number of sessions per user; another one ends the oldest.
const SESSIONS_EACH: usize = 10;
/// Maximum number of users with tokens, and of sessions of all users.
const MOST: usize = 1_000;
/// Number of wrong tokens after which an address has to wait.
const TRIES: u32 = 10;
/// Time after which these attempts are forgotten.
const TRIES_LAST: Duration = Duration::from_secs(60);

/// A random secret for a user.
pub(super) struct Secret(pub(super) String);

/// A stored secret. It cannot be used to log in, even if it leaks, and comparisons do not reveal it
/// by their duration.
#[derive(Clone, Copy, Debug)]
struct Digest([u8; 32]);

impl Digest {
    fn of(secret: &str) -> Self {
        Self(sha256(secret.as_bytes()))
    }

    /// Takes the same time whatever differs.
    fn is(&self, other: &Self) -> bool {
        let differ = self.0.iter().zip(other.0).fold(0, |so_far, (a, b)| so_far | (a ^ b));
        std::hint::black_box(differ) == 0
    }
}

/// A logged-in user of this machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct User {
    pub(super) uid: u32,
    pub(super) name: String,
}

/// Why a token is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Refusal {
    /// It is unknown, already used, or expired.
    Unknown,
    /// That address sent too many wrong tokens.
    TooManyTries,
    /// There are too many sessions.
    TooManySessions,
}

#[derive(Debug)]
struct Entry {
    digest: Digest,
    user: User,
    until: Instant,
}

/// All tokens and sessions of a controller.
#[derive(Debug, Default)]
pub(super) struct Book {
    tokens: BTreeMap<u32, Entry>,
    /// Oldest first.
    sessions: Vec<Entry>,
    /// Number of wrong tokens from each address, and the time of the first one.
    tries: BTreeMap<IpAddr, (u32, Instant)>,
}

impl Book {
    /// Gives a user a token, which takes the place of his last one. `None` if too many others have
    /// some.
    pub(super) fn give(&mut self, user: User, random: [u8; 16], now: Instant) -> Option<Secret> {
        self.tokens.retain(|_, token| token.until > now);
        if self.tokens.len() >= MOST && !self.tokens.contains_key(&user.uid) {
            return None;
        }
        let secret = hex::encode(random);
        let entry = Entry { digest: Digest::of(&secret), until: now + TOKEN_LIFE, user };
        self.tokens.insert(entry.user.uid, entry);
        Some(Secret(secret))
    }

    /// Exchanges a token for a session. The token can only be used once.
    pub(super) fn begin(
        &mut self,
        token: &str,
        from: IpAddr,
        random: [u8; 32],
        now: Instant,
    ) -> Result<(Secret, User), Refusal> {
        self.tries.retain(|_, (_, since)| *since + TRIES_LAST > now);
        if self.tries.get(&from).is_some_and(|(count, _)| *count >= TRIES) {
            return Err(Refusal::TooManyTries);
        }
        self.sessions.retain(|session| session.until > now);
        let digest = Digest::of(token);
        let mut tokens = self.tokens.values();
        let Some(found) = tokens.find(|token| token.digest.is(&digest) && token.until > now) else {
            // Counting does not stop an attacker with this many addresses.
            if self.tries.len() < MOST {
                self.tries.entry(from).or_insert((0, now)).0 += 1;
            }
            return Err(Refusal::Unknown);
        };
        let user = found.user.clone();
        let is_own = |session: &Entry| session.user.uid == user.uid;
        if self.sessions.iter().filter(|session| is_own(session)).count() >= SESSIONS_EACH {
            let oldest = self.sessions.iter().position(is_own);
            oldest.map(|at| self.sessions.remove(at));
        }
        if self.sessions.len() >= MOST {
            return Err(Refusal::TooManySessions);
        }
        self.tokens.remove(&user.uid);
        let secret = hex::encode(random);
        self.sessions.push(Entry {
            digest: Digest::of(&secret),
            user: user.clone(),
            until: now + SESSION_LIFE,
        });
        Ok((Secret(secret), user))
    }

    /// The user of a session.
    pub(super) fn user(&self, session: &str, now: Instant) -> Option<&User> {
        let digest = Digest::of(session);
        let mut sessions = self.sessions.iter();
        let found = sessions.find(|session| session.digest.is(&digest))?;
        (found.until > now).then_some(&found.user)
    }

    /// Ends a session.
    pub(super) fn end(&mut self, session: &str) {
        let digest = Digest::of(session);
        self.sessions.retain(|session| !session.digest.is(&digest));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HERE: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

    fn user(uid: u32) -> User {
        let name = format!("user{uid}");
        User { uid, name }
    }

    fn token(book: &mut Book, uid: u32, now: Instant) -> String {
        let random = std::array::from_fn(|at| uid.to_ne_bytes()[at % 4]);
        book.give(user(uid), random, now).expect("there is room").0
    }

    fn begun(book: &mut Book, token: &str, number: u8, now: Instant) -> Result<String, Refusal> {
        let begun = book.begin(token, HERE, [number; 32], now);
        begun.map(|(secret, _)| secret.0)
    }

    #[tokio::test]
    async fn a_token_is_good_once_and_for_a_while() {
        let now = Instant::now();
        let mut book = Book::default();
        let first = token(&mut book, 7, now);
        let session = begun(&mut book, &first, 1, now).expect("it is good");
        assert_eq!(book.user(&session, now), Some(&user(7)));
        assert_eq!(begun(&mut book, &first, 2, now), Err(Refusal::Unknown));
        let late = token(&mut book, 7, now);
        let ended = begun(&mut book, &late, 3, now + TOKEN_LIFE);
        assert_eq!(ended, Err(Refusal::Unknown));
    }

    #[tokio::test]
    async fn a_session_ends_by_itself_by_logging_out_or_by_too_many_others() {
        let now = Instant::now();
        let mut book = Book::default();
        let mut sessions = Vec::new();
        for number in 0..=SESSIONS_EACH {
            let token = token(&mut book, 7, now);
            let session = begun(&mut book, &token, number as u8, now);
            sessions.push(session.expect("it is good"));
        }
        assert_eq!(book.user(&sessions[0], now), None, "it was the oldest");
        assert!(book.user(&sessions[1], now).is_some());
        assert_eq!(book.user(&sessions[1], now + SESSION_LIFE), None);
        book.end(&sessions[2]);
        assert_eq!(book.user(&sessions[2], now), None);
        assert!(book.user(&sessions[3], now).is_some());
    }

    #[tokio::test]
    async fn whoever_guesses_has_to_wait_and_nobody_else() {
        let now = Instant::now();
        let mut book = Book::default();
        let good = token(&mut book, 7, now);
        for _ in 0..TRIES {
            assert_eq!(begun(&mut book, "guess", 1, now), Err(Refusal::Unknown));
        }
        let waits = begun(&mut book, &good, 1, now);
        assert_eq!(waits, Err(Refusal::TooManyTries));
        let elsewhere = IpAddr::from([10, 0, 0, 1]);
        assert!(book.begin(&good, elsewhere, [1; 32], now).is_ok());
        let good = token(&mut book, 7, now);
        assert!(begun(&mut book, &good, 2, now + TRIES_LAST).is_ok());
    }

    #[tokio::test]
    async fn there_are_never_too_many() {
        let now = Instant::now();
        let mut book = Book::default();
        for uid in 0..MOST as u32 {
            token(&mut book, uid, now);
        }
        assert!(book.give(user(u32::MAX), [0; 16], now).is_none());
        token(&mut book, 1, now);
        let later = now + TOKEN_LIFE;
        assert!(book.give(user(u32::MAX), [0; 16], later).is_some());
    }
}
