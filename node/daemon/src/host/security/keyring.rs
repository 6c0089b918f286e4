//! The contents of a machine's key files, and which of them are sound. No I/O.
//!
//! The files test each other: an authority has signed itself and the node's certificate, and each key belongs to a
//! certificate. A spare copy of all files supplies the one that fails.

use std::collections::BTreeMap;

use lockstep_consensus::tls::browsers::Shown;
use lockstep_consensus::tls::{Certificate, KeyPair, sha256};
use serde::{Deserialize, Serialize};

/// One file of a keyring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Part {
    /// The certificate for browsers, with its key.
    Browsers,
    /// The node's certificate before the present one.
    Previous,
    Authority,
    AuthorityKey,
    /// During a rotation, the new authority.
    Next,
    NextKey,
    NodeKey,
    Node,
}

impl Part {
    /// In the order in which they are written. The node's certificate is last, because it makes a machine a node.
    pub(super) const ALL: [Self; 8] = [
        Self::Browsers,
        Self::Previous,
        Self::Authority,
        Self::AuthorityKey,
        Self::Next,
        Self::NextKey,
        Self::NodeKey,
        Self::Node,
    ];

    pub(super) const fn file(self) -> &'static str {
        match self {
            Self::Browsers => "browsers.pem",
            Self::Previous => "node.old.pem",
            Self::Authority => "authority.pem",
            Self::AuthorityKey => "authority.key",
            Self::Next => "authority.next.pem",
            Self::NextKey => "authority.next.key",
            Self::NodeKey => "node.key",
            Self::Node => "node.pem",
        }
    }

    /// The bytes that tell one key or certificate from another. Texts that only differ elsewhere are copies.
    fn identity(self, text: &str) -> Option<Vec<u8>> {
        match self {
            Self::AuthorityKey | Self::NextKey | Self::NodeKey => {
                Some(KeyPair::from_pem(text).ok()?.public().0.to_vec())
            }
            _ => Some(Certificate::from_pem(text)?.signature().to_vec()),
        }
    }
}

/// The two files of an authority.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Slot {
    pub(super) certificate: Part,
    pub(super) key: Part,
}

impl Slot {
    pub(super) const PRESENT: Self = Self { certificate: Part::Authority, key: Part::AuthorityKey };
    pub(super) const NEXT: Self = Self { certificate: Part::Next, key: Part::NextKey };
    pub(super) const BOTH: [Self; 2] = [Self::PRESENT, Self::NEXT];
}

/// The texts of the files that exist. It lacks `Debug`, so that no key reaches a log.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Keyring(BTreeMap<Part, String>);

impl Keyring {
    pub(super) fn get(&self, part: Part) -> Option<&str> {
        self.0.get(&part).map(String::as_str)
    }

    pub(super) fn has(&self, part: Part) -> bool {
        self.0.contains_key(&part)
    }

    pub(super) fn set(&mut self, part: Part, text: Option<&str>) {
        match text {
            Some(text) => self.0.insert(part, text.to_owned()),
            None => self.0.remove(&part),
        };
    }

    pub(super) fn take(&mut self, part: Part) -> Option<String> {
        self.0.remove(&part)
    }

    /// The certificates of all trusted authorities, in one text.
    pub(super) fn trusted(&self) -> String {
        Slot::BOTH.iter().filter_map(|slot| self.get(slot.certificate)).collect()
    }

    /// The trusted authority with this certificate.
    pub(super) fn slot_of(&self, authority: &str) -> Option<Slot> {
        Slot::BOTH.into_iter().find(|slot| self.get(slot.certificate) == Some(authority))
    }

    /// The trusted authority that has issued a certificate.
    pub(super) fn issuer_of(&self, certificate: &Certificate) -> Option<Slot> {
        Slot::BOTH.into_iter().find(|slot| {
            self.certificate(slot.certificate).is_some_and(|it| certificate.is_issued_by(&it))
        })
    }

    /// The authority that has issued the node's certificate. A controller issues all certificates with it.
    pub(super) fn issuer(&self) -> Option<Slot> {
        self.issuer_of(&self.certificate(Part::Node)?)
    }

    fn certificate(&self, part: Part) -> Option<Certificate> {
        Certificate::from_pem(self.get(part)?)
    }

    fn belong_together(&self, certificate: Part, key: Part) -> bool {
        let key = self.get(key).and_then(|text| KeyPair::from_pem(text).ok());
        key.is_some_and(|key| {
            self.certificate(certificate).and_then(|it| it.key()) == Some(key.public())
        })
    }

    fn is_self_signed(&self, part: Part) -> bool {
        self.certificate(part).is_some_and(|it| it.is_issued_by(&it))
    }

    /// Whether the files that make the machine a node fit each other.
    pub(super) fn is_sound(&self) -> bool {
        let is_sound = |Slot { certificate, key }| {
            (!self.has(certificate) || self.is_self_signed(certificate))
                && (!self.has(key) || self.belong_together(certificate, key))
        };
        self.has(Part::Authority)
            && Slot::BOTH.into_iter().all(is_sound)
            && self.issuer().is_some()
            && self.belong_together(Part::Node, Part::NodeKey)
    }

    /// Replaces each file that a node can do without, and that is useless, with the spare one, or else drops it.
    pub(super) fn mend_extras(&mut self, spare: &Self) {
        let is_usable = |keyring: &Self, part| match (part, keyring.get(part)) {
            (_, None) => false,
            (Part::Browsers, Some(text)) => {
                keyring.is_self_signed(part) && Shown::from_pem(text, text).is_ok()
            }
            _ => {
                let issuer = keyring.certificate(part).and_then(|it| keyring.issuer_of(&it));
                issuer == keyring.issuer() && keyring.belong_together(part, Part::NodeKey)
            }
        };
        for part in [Part::Browsers, Part::Previous] {
            for substitute in [spare.get(part), None] {
                if !is_usable(self, part) {
                    self.set(part, substitute);
                }
            }
        }
    }

    /// The sound keyring that keeps most of this one; `None` if the spare does not help. A file that was replaced by
    /// another sound one stays.
    pub(super) fn mended(&self, spare: &Self) -> Option<Self> {
        // Neither a missing file nor a changed comment has to make a keyring unsound.
        let mut complete = self.clone();
        for (part, kept) in &spare.0 {
            let is_copy = |found| found == kept || part.identity(found) == part.identity(kept);
            if self.get(*part).is_none_or(is_copy) {
                complete.set(*part, Some(kept));
            }
        }
        let with_one_spare = Part::ALL.map(|part| {
            let mut candidate = complete.clone();
            candidate.set(part, spare.get(part));
            candidate
        });
        let candidates = [complete].into_iter().chain(with_one_spare);
        let mut sound = candidates.chain([self.clone(), spare.clone()]).find(Self::is_sound)?;
        sound.mend_extras(spare);
        Some(sound)
    }

    /// The content of the spare file: a line with a checksum, and JSON.
    pub(super) fn to_spare(&self) -> String {
        // A map of strings always encodes.
        let json = serde_json::to_string(self).unwrap_or_default();
        format!("{}\n{json}", hex::encode(sha256(json.as_bytes())))
    }

    /// Reads the spare file; `None` if it is damaged.
    pub(super) fn from_spare(text: &str) -> Option<Self> {
        let (checksum, json) = text.split_once('\n')?;
        (checksum == hex::encode(sha256(json.as_bytes())))
            .then(|| serde_json::from_str(json).ok())?
    }
}
