//! Derives keys from the secret that all machines of a cluster share, Corosync's `authkey`.

use lockstep_base::codec;
use lockstep_consensus::tls::{Authority, TlsError, Validity};
use ring::hkdf;

use super::members::FirstMembers;

/// The sizes of keys that Corosync accepts, in bytes.
const SIZES: std::ops::RangeInclusive<usize> = 128..=4096;
/// Makes these keys differ from those that other programs derive from the same secret.
const SALT: &[u8] = b"lockstep, from corosync.conf, 1";
/// The validity of a derived authority: from 2020 for a century. It must be equal on all machines, whatever their clocks say.
const VALIDITY: Validity = Validity { from: 1_577_836_800, until: 4_733_510_400 };

/// The secret that all machines of a cluster share.
pub struct SharedSecret(hkdf::Prk);

/// A length in bytes, as the key derivation wants it.
struct Bytes(usize);

impl hkdf::KeyType for Bytes {
    fn len(&self) -> usize {
        self.0
    }
}

impl SharedSecret {
    /// The secret in the file `authkey`.
    ///
    /// # Errors
    /// If Corosync would not accept its size.
    pub fn new(authkey: &[u8]) -> Result<Self, String> {
        if !SIZES.contains(&authkey.len()) {
            let size = authkey.len();
            return Err(format!(
                "it has {size} bytes instead of 128 to 4096: `corosync-keygen` makes one, which all machines need"
            ));
        }
        Ok(Self(hkdf::Salt::new(hkdf::HKDF_SHA256, SALT).extract(authkey)))
    }

    fn derive<const N: usize>(&self, purpose: &[&[u8]]) -> [u8; N] {
        let mut key = [0; N];
        let derived = self.0.expand(purpose, Bytes(N)).and_then(|okm| okm.fill(&mut key));
        derived.unwrap_or_else(|_| unreachable!("{N} bytes are less than the limit of HKDF"));
        key
    }

    /// Tells one secret from another, and does not reveal it.
    pub fn fingerprint(&self) -> String {
        hex::encode(self.derive::<16>(&[b"fingerprint"]))
    }

    /// The key by which machines prove to each other that they have the secret.
    pub fn proof_key(&self) -> [u8; 16] {
        self.derive(&[b"proof"])
    }

    /// The authority of the cluster that is founded with these members. With other members, it is another one: groups that
    /// were founded with different lists cannot mix.
    ///
    /// # Errors
    /// If no certificate can be made for a cluster of that name.
    pub fn authority(&self, first: &FirstMembers) -> Result<Authority, TlsError> {
        let seed = self.derive(&[b"authority", &codec::encode(first)]);
        Authority::from_seed(&first.cluster, &seed, VALIDITY)
    }
}

#[cfg(test)]
mod tests {
    use super::super::members::FirstMember;
    use super::*;

    #[test]
    fn machines_with_one_secret_and_one_list_have_one_authority() {
        let secret = || SharedSecret::new(&[7; 256]).expect("a secret");
        let member =
            |id: u64| FirstMember { id, node: format!("n{id}"), address: format!("10.0.0.{id}") };
        let first = FirstMembers { cluster: "shop".into(), nodes: vec![member(1), member(2)] };
        let fingerprint = |secret: &SharedSecret, first: &FirstMembers| {
            secret.authority(first).expect("an authority").fingerprint()
        };
        let one = fingerprint(&secret(), &first);
        assert_eq!(one, fingerprint(&secret(), &first));
        let other_secret = SharedSecret::new(&[8; 256]).expect("a secret");
        assert_ne!(one, fingerprint(&other_secret, &first));
        let longer = FirstMembers { nodes: vec![member(1), member(2), member(3)], ..first };
        assert_ne!(one, fingerprint(&secret(), &longer));
        assert!(SharedSecret::new(b"short").is_err());
    }
}
