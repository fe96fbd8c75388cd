//! Which request gets what.

use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::thread;

use axum::body::Body;
use axum::extract::{Path, Query, Request, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::routing::{any, get, post};
use axum::{Form, Router};
use futures_util::stream;
use launch::proc::identity::RunId;
use launch::status::ProcessStatus;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, mpsc};
use topology::Topology;
use topology::graph::Graph;

use crate::access::{Access, Encrypted, is_same};
use crate::action::{Action, Actor, Asked};
use crate::layouts::Layouts;
use crate::metrics::Sample;
use crate::pages::Place;
use crate::pages::action::Proposal;
use crate::pages::part::Part;
use crate::picture::Picture;
use crate::system::{Question, Records, System, Told, Versions, Wanted};
use crate::tail::Tails;
use crate::watch::{Watch, apart};
use crate::{document, live, pages};

/// What a page may load: its own style, script and data, and nothing from elsewhere.
const POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src data:; \
                      form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/// So many requests ask the system at once; others wait.
const READERS: usize = 4;

/// What somebody is told who wants to change something where nothing may be changed.
const READ_ONLY: &str = "This console is read-only. Start `topology console` or `topology up` with `--allow-writes` to reset offsets, \
     reassign partitions, restart services and replay dead letters.\n";

/// So many pieces of a long answer wait for a slow client.
const PIECES: usize = 16;

struct Console<S> {
    watch: Arc<Watch<S>>,
    place: Place,
    /// What only forms of this console have, so that no other page can act through somebody's browser.
    token: String,
    readers: Semaphore,
    tails: Tails,
    layouts: Arc<Layouts<S>>,
    /// That of the overview, and that of the page of the graph.
    small_picture: Picture,
    whole_picture: Picture,
}

type Shared<S> = State<Arc<Console<S>>>;

/// Answers until the future is dropped. The first answer waits for a look at the system.
///
/// # Errors
///
/// When the listener fails.
pub async fn serve<S: System>(listener: TcpListener, access: Access, system: S) -> io::Result<()> {
    let watch = apart(move || Watch::begin(system)).await;
    let place = Place { name: watch.system.place(), has_actions: watch.system.actor().is_some() };
    let token = RunId::new().map_err(io::Error::other)?.as_str().to_owned();
    let console = Console {
        place,
        token,
        layouts: Layouts::new(&watch),
        watch,
        readers: Semaphore::new(READERS),
        tails: Tails::default(),
        small_picture: Picture::new(Graph::svg),
        whole_picture: Picture::new(Graph::fragment),
    };
    let actions = if console.place.has_actions {
        get(proposed::<S>).post(done::<S>)
    } else {
        any(async || (StatusCode::FORBIDDEN, READ_ONLY))
    };
    let router = Router::new()
        .route("/", get(overview::<S>))
        .route("/graph", get(graph::<S>))
        .route("/topics", get(topics::<S>))
        .route("/topics/{name}", get(topic::<S>))
        .route("/groups", get(groups::<S>))
        .route("/groups/{name}", get(group::<S>))
        .route("/services", get(services::<S>))
        .route("/services/{name}", get(process::<S>))
        .route("/dead-letters", get(letters::<S>))
        .route("/schemas", get(schemas::<S>))
        .route("/schemas/{name}", get(subject::<S>))
        .route("/brokers", get(brokers::<S>))
        .route("/actions/{what}", actions)
        .route("/api/brokers", get(brokers_document::<S>))
        .route("/api/dead-letters", get(letters_document::<S>))
        .route("/api/schemas", get(schemas_document::<S>))
        .route("/api/schemas/{name}", get(subject_document::<S>))
        .route("/api/services/{name}", get(process_document::<S>))
        .route("/api/system", get(system_document::<S>))
        .route("/api/groups", get(groups_document::<S>))
        .route("/api/groups/{name}", get(group_document::<S>))
        .route("/api/graph", get(graph_document::<S>))
        .route("/api/topics/{name}/records", get(records_document::<S>))
        .route("/metrics", get(metrics::<S>))
        .fallback(missing::<S>)
        .with_state(Arc::new(console))
        .layer(middleware::from_fn_with_state(access.clone(), admitted))
        .route("/login", post(login).with_state(access.clone()))
        .route("/console.css", get(async || asset("text/css", include_str!("console.css"))))
        .route("/console.js", get(async || asset("text/javascript", include_str!("console.js"))))
        .route("/graph.css", get(async || asset("text/css", topology::graph::STYLE)))
        .route("/graph.js", get(async || asset("text/javascript", topology::graph::SCRIPT)))
        .layer(middleware::from_fn(guarded));
    match access.tls {
        Some(tls) => axum::serve(Encrypted::begin(listener, tls)?, router).await,
        None => axum::serve(listener, router).await,
    }
}

/// Answers only who may look.
async fn admitted(State(access): State<Access>, request: Request, next: Next) -> Response {
    if access.admits(request.headers()) {
        next.run(request).await
    } else if access.token.is_some() {
        let asks = [(header::WWW_AUTHENTICATE, "Bearer")];
        (StatusCode::UNAUTHORIZED, asks, Html(pages::login().into_string())).into_response()
    } else {
        let why = "The console accepts only host names of this machine, such as http://127.0.0.1 with its port.\n";
        (StatusCode::FORBIDDEN, why).into_response()
    }
}

/// What somebody typed to be let in.
#[derive(Deserialize)]
struct Login {
    token: String,
}

async fn login(State(access): State<Access>, Form(Login { token }): Form<Login>) -> Response {
    if access.is_token(&token) {
        ([(header::SET_COOKIE, access.cookie())], Redirect::to("/")).into_response()
    } else {
        (StatusCode::UNAUTHORIZED, Html(pages::login().into_string())).into_response()
    }
}

async fn guarded(request: Request, next: Next) -> Response {
    let mut response = next.run(request).await;
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("same-origin"));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

fn asset(kind: &'static str, text: &'static str) -> Response {
    ([(header::CONTENT_TYPE, kind)], text).into_response()
}

async fn overview<S: System>(State(console): Shared<S>) -> Html<String> {
    let topology = console.watch.system.topology();
    let graph =
        topology.as_deref().filter(|topology| pages::overview::has_room_for(topology)).and_then(|_| console.graph());
    let picture = graph.map(|graph| console.small_picture.of(graph));
    let page =
        pages::overview::overview(&console.place, topology.as_deref(), &console.watch.seen(), picture.as_deref());
    Html(page.into_string())
}

async fn graph<S: System>(State(console): Shared<S>) -> Html<String> {
    let picture = console.graph().map(|graph| console.whole_picture.of(graph));
    Html(pages::graph::graph(&console.place, &console.watch.seen(), picture.as_deref()).into_string())
}

/// What a person typed into the forms of the pages.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Typed {
    search: String,
    part: usize,
    from: String,
    filter: String,
    live: String,
    stage: String,
    key: String,
    prefix: String,
    old: Option<u32>,
    new: Option<u32>,
}

impl Typed {
    fn part(&self) -> Part {
        Part { search: self.search.trim().to_owned(), number: self.part }
    }

    fn wanted(self) -> Wanted {
        Wanted { from: self.from, filter: self.filter }
    }

    fn question(self) -> Question {
        Question { stage: self.stage.trim().to_owned(), key: self.key, prefix: self.prefix }
    }
}

async fn topics<S: System>(State(console): Shared<S>, Query(typed): Query<Typed>) -> Html<String> {
    let (topology, layout) = (console.watch.system.topology(), console.layouts.at_hand().await);
    let layout = layout.as_deref().and_then(|layout| layout.as_ref().ok());
    let page = pages::topics::topics(&console.place, topology.as_deref(), &console.watch.seen(), layout, &typed.part());
    Html(page.into_string())
}

async fn topic<S: System>(
    State(console): Shared<S>,
    Path(name): Path<String>,
    Query(typed): Query<Typed>,
) -> Html<String> {
    let (is_live, wanted) = (!typed.live.is_empty(), typed.wanted());
    let (records, layout) = tokio::join!(console.records(&name, &wanted, is_live), console.layouts.fresh());
    let found = pages::topic::Found { records: &records, layout: &layout, is_live };
    let topology = console.watch.system.topology();
    let page = pages::topic::topic(&console.place, topology.as_deref(), &console.watch.seen(), &name, &wanted, &found);
    Html(page.into_string())
}

async fn groups<S: System>(State(console): Shared<S>, Query(typed): Query<Typed>) -> Html<String> {
    let topology = console.watch.system.topology();
    let page = pages::groups::groups(&console.place, topology.as_deref(), &console.watch.seen(), &typed.part());
    Html(page.into_string())
}

async fn group<S: System>(State(console): Shared<S>, Path(name): Path<String>) -> Html<String> {
    let topology = console.watch.system.topology();
    Html(pages::group::group(&console.place, topology.as_deref(), &console.watch.seen(), &name).into_string())
}

async fn services<S: System>(State(console): Shared<S>) -> Html<String> {
    let page =
        pages::services::services(&console.place, console.watch.system.topology().as_deref(), &console.watch.seen());
    Html(page.into_string())
}

async fn process<S: System>(
    State(console): Shared<S>,
    Path(name): Path<String>,
    Query(typed): Query<Typed>,
) -> Response {
    let question = typed.question();
    let Some((process, told, kept)) = console.process(&name, &question).await else {
        return missing(State(console)).await.into_response();
    };
    let kept = kept.as_ref().map(|kept| (&question, kept));
    Html(pages::process::process(&console.place, &process, &told, kept).into_string()).into_response()
}

async fn letters<S: System>(State(console): Shared<S>) -> Html<String> {
    let letters = console.ask(S::dead_letters).await;
    Html(pages::letters::letters(&console.place, console.watch.system.topology().as_deref(), &letters).into_string())
}

async fn schemas<S: System>(State(console): Shared<S>) -> Html<String> {
    let subjects = console.ask(S::subjects).await;
    let topology = console.watch.system.topology();
    Html(pages::schemas::schemas(&console.place, topology.as_deref(), &console.watch.seen(), &subjects).into_string())
}

async fn subject<S: System>(
    State(console): Shared<S>,
    Path(name): Path<String>,
    Query(typed): Query<Typed>,
) -> Html<String> {
    let versions = console.versions(&name, &typed).await;
    let topology = console.watch.system.topology();
    Html(pages::schemas::subject(&console.place, topology.as_deref(), &name, &versions).into_string())
}

async fn brokers<S: System>(State(console): Shared<S>) -> Html<String> {
    let layout = console.layouts.fresh().await;
    let pulse = console.watch.seen().pulse.clone();
    Html(pages::brokers::brokers(&console.place, &pulse, &layout).into_string())
}

/// What an action would do.
async fn proposed<S: System>(
    State(console): Shared<S>,
    Path(what): Path<String>,
    Query(mut asked): Query<Asked>,
) -> Response {
    let Some(action) = asked.action(&what) else { return missing(State(console)).await.into_response() };
    asked.token.clone_from(&console.token);
    let is_whole = !matches!(&action, Action::Move { to, .. } if to.is_empty());
    let proposal = if is_whole {
        let action = action.clone();
        Some(console.act(move |actor| Proposal { command: actor.command(&action), plan: actor.plan(&action) }).await)
    } else {
        None
    };
    Html(pages::action::proposed(&console.place, &action, &asked, proposal.as_ref()).into_string()).into_response()
}

/// Does what somebody has confirmed.
async fn done<S: System>(
    State(console): Shared<S>,
    Path(what): Path<String>,
    headers: HeaderMap,
    Form(asked): Form<Asked>,
) -> Response {
    if !Access::is_from_own_page(&headers) || !is_same(&asked.token, &console.token) {
        let why = "Nothing was done: the request did not come from a page of this console, or the page was opened before \
             the console restarted. Reload the page and confirm again.\n";
        return (StatusCode::FORBIDDEN, why).into_response();
    }
    let Some(action) = asked.action(&what) else { return missing(State(console)).await.into_response() };
    let asked = action.clone();
    let done = console.act(move |actor| actor.act(&asked)).await;
    let status = if done.is_ok() { StatusCode::OK } else { StatusCode::CONFLICT };
    (status, Html(pages::action::done(&console.place, &action, &done).into_string())).into_response()
}

async fn missing<S: System>(State(console): Shared<S>) -> (StatusCode, Html<String>) {
    (StatusCode::NOT_FOUND, Html(pages::missing(&console.place).into_string()))
}

async fn system_document<S: System>(State(console): Shared<S>) -> Response {
    json(StatusCode::OK, &document::system(&console.place.name, &console.watch.seen()))
}

async fn groups_document<S: System>(State(console): Shared<S>) -> Response {
    answer("groups", document::groups(&console.watch.seen()))
}

async fn group_document<S: System>(State(console): Shared<S>, Path(name): Path<String>) -> Response {
    let seen = console.watch.seen();
    match (&seen.now.groups, seen.status(&name)) {
        (Err(why), _) => json(StatusCode::BAD_GATEWAY, &document::error(why)),
        (_, None) => json(StatusCode::NOT_FOUND, &document::error(pages::group::NOBODY)),
        (_, Some(status)) => answer("group", Ok(document::group_with_history(&seen, status))),
    }
}

async fn graph_document<S: System>(State(console): Shared<S>) -> Response {
    match console.graph() {
        Some(graph) => ([(header::CONTENT_TYPE, "application/json")], graph.json()).into_response(),
        None => json(StatusCode::NOT_FOUND, &document::error(pages::graph::NOTHING)),
    }
}

async fn records_document<S: System>(
    State(console): Shared<S>,
    Path(name): Path<String>,
    Query(typed): Query<Typed>,
) -> Response {
    let (is_live, wanted) = (!typed.live.is_empty(), typed.wanted());
    match console.records(&name, &wanted, is_live).await {
        Ok(records) => json(StatusCode::OK, &document::records(&records)),
        Err(why) => json(StatusCode::BAD_REQUEST, &document::error(&why)),
    }
}

async fn letters_document<S: System>(State(console): Shared<S>) -> Response {
    answer("services", console.ask(S::dead_letters).await)
}

async fn schemas_document<S: System>(State(console): Shared<S>) -> Response {
    answer("subjects", console.ask(S::subjects).await)
}

async fn subject_document<S: System>(
    State(console): Shared<S>,
    Path(name): Path<String>,
    Query(typed): Query<Typed>,
) -> Response {
    answer("subject", console.versions(&name, &typed).await)
}

async fn brokers_document<S: System>(State(console): Shared<S>) -> Response {
    answer("cluster", console.layouts.fresh().await.as_ref().as_ref().map_err(String::clone))
}

async fn metrics<S: System>(State(console): Shared<S>, headers: HeaderMap) -> Response {
    let layout = console.layouts.fresh().await;
    let sample = Sample::of(layout, &console.watch.seen());
    // Of a large cluster it is megabytes, which are never all here at once.
    let (pieces, mut written) = mpsc::channel(PIECES);
    thread::spawn(move || {
        sample.write(|piece| pieces.blocking_send(Ok::<_, Infallible>(piece)).map_err(|_| std::fmt::Error))
    });
    let text = Body::from_stream(stream::poll_fn(move |context| written.poll_recv(context)));
    let accepted = headers.get(header::ACCEPT).and_then(|kinds| kinds.to_str().ok()).unwrap_or_default();
    let kind = if accepted.contains("application/openmetrics-text") {
        "application/openmetrics-text; version=1.0.0; charset=utf-8"
    } else {
        "text/plain; version=0.0.4; charset=utf-8"
    };
    ([(header::CONTENT_TYPE, kind)], text).into_response()
}

async fn process_document<S: System>(
    State(console): Shared<S>,
    Path(name): Path<String>,
    Query(typed): Query<Typed>,
) -> Response {
    match console.process(&name, &typed.question()).await {
        Some((process, told, kept)) => json(StatusCode::OK, &document::process(&process, &told, kept.as_ref())),
        None => json(StatusCode::NOT_FOUND, &document::error("`topology up` runs no process of this name")),
    }
}

/// What was asked, as a member of a document; or why there is no answer.
fn answer(member: &str, answer: Result<impl Serialize, String>) -> Response {
    match answer {
        Ok(answer) => json(StatusCode::OK, &document::answer(member, answer)),
        Err(why) => json(StatusCode::BAD_GATEWAY, &document::error(&why)),
    }
}

fn json(status: StatusCode, document: &impl Serialize) -> Response {
    let document = serde_json::to_string(document).expect("documents have texts as keys");
    (status, [(header::CONTENT_TYPE, "application/json")], document + "\n").into_response()
}

impl<S: System> Console<S> {
    /// Asks the system something that takes its time.
    async fn ask<T: Send + 'static>(&self, question: impl FnOnce(&S) -> T + Send + 'static) -> T {
        let _turn = self.readers.acquire().await.expect("nobody closes it");
        let watch = Arc::clone(&self.watch);
        apart(move || question(&watch.system)).await
    }

    /// Has the actor do something, which may take long.
    async fn act<T: Send + 'static>(&self, work: impl FnOnce(&dyn Actor) -> T + Send + 'static) -> T {
        let watch = Arc::clone(&self.watch);
        apart(move || work(watch.system.actor().expect("there is one where actions are routed"))).await
    }

    /// The data flow as it is now; none without a manifest.
    fn graph(&self) -> Option<Graph> {
        Some(live::graph(&*self.watch.system.topology()?, &self.watch.seen()))
    }

    async fn records(&self, topic: &str, wanted: &Wanted, is_live: bool) -> Result<Records, String> {
        if self.watch.seen().is_silent() {
            // The client that reads records would look for a broker for long.
            return Err("no broker responds".to_owned());
        }
        if is_live {
            return self.tails.records(&self.watch, topic, wanted).await;
        }
        let (topic, wanted) = (topic.to_owned(), wanted.clone());
        self.ask(move |system| system.records(&topic, &wanted)).await
    }

    async fn versions(&self, subject: &str, Typed { old, new, .. }: &Typed) -> Result<Versions, String> {
        let (subject, old, new) = (subject.to_owned(), *old, *new);
        self.ask(move |system| system.versions(&subject, old, new)).await
    }

    /// A process, what it says of itself, and what it keeps if it is a processor; none if there is no such process.
    async fn process(
        &self,
        name: &str,
        question: &Question,
    ) -> Option<(ProcessStatus, Told, Option<Result<Value, String>>)> {
        let process = self.watch.seen().process(name).cloned()?;
        let (name, question) = (name.to_owned(), question.clone());
        let service = process.record.service.clone();
        let asked = move |system: &S| {
            let topology = system.topology();
            let mut processors = topology.as_deref().into_iter().flat_map(Topology::processors);
            let mut keeps = |name: &String| {
                processors.any(|(service, processor)| service.name.as_str() == name && processor.has_state())
            };
            let kept = service.filter(|name| keeps(name)).map(|service| system.kept(&service, &question));
            (system.told(&name), kept)
        };
        let (told, kept) = self.ask(asked).await;
        Some((process, told, kept))
    }
}
