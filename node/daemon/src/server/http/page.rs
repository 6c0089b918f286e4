//! The web page, which is part of the program.
//!
//! It uses the API like any other program, so users see only what they are permitted to see.

use axum::Router;
use axum::response::IntoResponse;
use axum::routing::get;

/// The files of the page: path, type, text.
const PARTS: &[(&str, &str, &str)] = &[
    ("/", "text/html; charset=utf-8", include_str!("page/page.html")),
    ("/page.css", "text/css", include_str!("page/page.css")),
    ("/api.js", SCRIPT, include_str!("page/api.js")),
    ("/cluster.js", SCRIPT, include_str!("page/cluster.js")),
    ("/confirm.js", SCRIPT, include_str!("page/confirm.js")),
    ("/details.js", SCRIPT, include_str!("page/details.js")),
    ("/dom.js", SCRIPT, include_str!("page/dom.js")),
    ("/drills.js", SCRIPT, include_str!("page/drills.js")),
    ("/fresh.js", SCRIPT, include_str!("page/fresh.js")),
    ("/headline.js", SCRIPT, include_str!("page/headline.js")),
    ("/history.js", SCRIPT, include_str!("page/history.js")),
    ("/login.js", SCRIPT, include_str!("page/login.js")),
    ("/machines.js", SCRIPT, include_str!("page/machines.js")),
    ("/motion.js", SCRIPT, include_str!("page/motion.js")),
    ("/now.js", SCRIPT, include_str!("page/now.js")),
    ("/operations.js", SCRIPT, include_str!("page/operations.js")),
    ("/page.js", SCRIPT, include_str!("page/page.js")),
    ("/panel.js", SCRIPT, include_str!("page/panel.js")),
    ("/past.js", SCRIPT, include_str!("page/past.js")),
    ("/plan.js", SCRIPT, include_str!("page/plan.js")),
    ("/preview.js", SCRIPT, include_str!("page/preview.js")),
    ("/problems.js", SCRIPT, include_str!("page/problems.js")),
    ("/remedies.js", SCRIPT, include_str!("page/remedies.js")),
    ("/restart.js", SCRIPT, include_str!("page/restart.js")),
    ("/story.js", SCRIPT, include_str!("page/story.js")),
    ("/table.js", SCRIPT, include_str!("page/table.js")),
    ("/words.js", SCRIPT, include_str!("page/words.js")),
];
const SCRIPT: &str = "text/javascript; charset=utf-8";

/// Browsers may only run scripts from this server, and must not embed the page in others.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; \
                      base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// Whether a path belongs to the page. Its files contain nothing about the cluster.
pub(super) fn has(path: &str) -> bool {
    PARTS.iter().any(|(own, ..)| *own == path)
}

pub(super) fn routes() -> Router {
    PARTS.iter().fold(Router::new(), |routes, &(path, kind, text)| {
        let headers = [
            ("content-type", kind),
            ("content-security-policy", POLICY),
            ("x-content-type-options", "nosniff"),
            ("referrer-policy", "no-referrer"),
            // An upgraded controller has another page.
            ("cache-control", "no-cache"),
        ];
        routes.route(path, get(async move || (headers, text).into_response()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_that_a_part_asks_for_is_there() {
        for (path, _, text) in PARTS {
            let asked = text.split(['"', '\'']).filter(|text| {
                let name = text.trim_start_matches("./");
                name.ends_with(".js") || name.ends_with(".css")
            });
            for part in asked {
                let asked_for = part.trim_start_matches("./");
                assert!(has(&format!("/{asked_for}")), "{path} asks for {part}");
            }
        }
    }
}
