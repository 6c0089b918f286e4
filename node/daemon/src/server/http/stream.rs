//! A stream of events for programs that stay connected (server-sent events).

use axum::extract::{Extension, State};
use axum::http::HeaderMap;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use futures_util::stream::{self, Stream, StreamExt};
use serde::Deserialize;
use utoipa::IntoParams;

use super::query::Parameters;
use super::reader::{Public, Reader};
use super::server::{page, shown};
use crate::api::types::EventText;
use crate::server::driver::CoreHandle;

#[derive(Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(default)]
pub(super) struct From {
    /// Index of the log after which to begin; by default, only new events are sent.
    after: Option<u64>,
}

/// Stream events as they happen
///
/// Server-sent events; `data` contains an event in the format of `/v1/events`. The last event of an
/// index has that index as its `id`. A client that reconnects with the header `Last-Event-ID`
/// misses nothing.
#[utoipa::path(get, path = "/v1/events/stream", extensions(("x-open" = json!(true))), params(From),
    responses((status = 200, body = EventText, content_type = "text/event-stream")))]
pub(super) async fn events(
    State(core): State<CoreHandle>,
    Parameters(from): Parameters<From>,
    reader: Option<Extension<Reader>>,
    public: Option<Extension<Public>>,
    headers: HeaderMap,
) -> Response {
    let last = headers.get("last-event-id");
    let last = last.and_then(|id| id.to_str().ok()?.parse().ok());
    let after = last.or(from.after).unwrap_or_else(|| *core.news().borrow());
    let events =
        happening(core, reader.map(|Extension(reader)| reader), public.as_deref().copied(), after);
    // Proxies and browsers close connections without any data.
    Sse::new(events).keep_alive(KeepAlive::default()).into_response()
}

/// Ends with the controller, or with the reader's permission.
fn happening(
    core: CoreHandle,
    reader: Option<Reader>,
    public: Option<Public>,
    after: u64,
) -> impl Stream<Item = Result<Event, !>> {
    let start = (core.news(), core, reader, after);
    let pages = stream::unfold(start, move |(mut news, core, mut reader, after)| async move {
        news.wait_for(|index| *index > after).await.ok()?;
        let (events, upto) = core.events_after(after);
        if let Some(reader) = &mut reader
            && !reader.may_read_events(&core).await
        {
            return None;
        }
        let page = page(&shown(events, public.as_ref()), upto);
        Some((page.events, (news, core, reader, page.next)))
    });
    pages.flat_map(|events| stream::iter(told(&events)).map(Ok))
}

/// The id comes with the last event of an index, so that a client with the id has all of them.
fn told(events: &[EventText]) -> Vec<Event> {
    let next = events.iter().skip(1).map(|event| Some(event.index));
    let with_next = events.iter().zip(next.chain([None]));
    let told = with_next.map(|(event, next)| {
        let data = serde_json::to_string(event).unwrap_or_default();
        if next == Some(event.index) {
            Event::default().data(data)
        } else {
            Event::default().data(data).id(event.index.to_string())
        }
    });
    told.collect()
}
