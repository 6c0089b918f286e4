//! The parameter `as=USER`, by which root asks with the rights of another user.

use axum::extract::Query;
use axum::http::Uri;
use serde::Deserialize;

#[derive(Deserialize)]
struct Behalf {
    r#as: String,
}

/// Adds the parameter to a path.
pub(crate) fn add(path: &str, user: &str) -> String {
    let sign = if path.contains('?') { '&' } else { '?' };
    format!("{path}{sign}as={}", encoded(user))
}

/// A text as the value of a parameter.
pub fn encoded(text: &str) -> String {
    percent_encoding::utf8_percent_encode(text, percent_encoding::NON_ALPHANUMERIC).to_string()
}

/// Splits a path that has the parameter into the user and the path without it.
pub(crate) fn take(path: &str) -> Option<(String, String)> {
    let names_user = |parameter: &&str| parameter.starts_with("as=");
    let (route, query) = path.split_once('?')?;
    query.split('&').find(names_user)?;
    let named = path.parse::<Uri>().ok().and_then(|uri| Query::try_from_uri(&uri).ok());
    // A name that cannot be read belongs to no user, and ACLs grant it nothing.
    let user = named.map(|Query(Behalf { r#as: user })| user).unwrap_or_default();
    let others: Vec<&str> = query.split('&').filter(|one| !names_user(one)).collect();
    Some((user, format!("{route}?{}", others.join("&"))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_is_taken_out_of_a_path_as_it_was_put_in() {
        for user in ["tony", "a&b=c", "ü %41", ""] {
            for (path, rest) in [("/v1/cib", "/v1/cib?"), ("/v1/x?a=1&b=as", "/v1/x?a=1&b=as")] {
                assert_eq!(take(&add(path, user)), Some((user.to_owned(), rest.to_owned())));
            }
        }
        assert_eq!(take("/v1/cib?has=1"), None);
    }

    #[test]
    fn two_users_are_nobody() {
        let nobody = Some((String::new(), "/v1/cib?".to_owned()));
        assert_eq!(take("/v1/cib?as=root&as=tony"), nobody);
    }
}
