//! Runs a service with an outbox: the user's function and the relay, in one process.

use std::future::Future;
use std::marker::PhantomData;
use std::pin::pin;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use sqlx::pool::PoolOptions;
use sqlx::{ConnectOptions as _, Connection as _};
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::time::{sleep, timeout};

use super::relay::{Relay, with_timeout};
use super::row::{self, Encoder};
use super::storage::{MAX_ROWS, NO_IDS, Relayer, Storage};
use super::{Outbox, Shared};
use crate::producer_service::drive;
use crate::record::error::HandlerError;
use crate::record::owned::OwnedRecord;
use crate::schema::format::Format;
use crate::schema::prefix;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::backoff::Backoff;
use crate::service::context::{Context, ServiceInfo};
use crate::service::embed::{ErrorKind, ServiceHandle};
use crate::service::readiness::Need;
use crate::service::signal::StopSignal;
use crate::service::{self, Service, ServiceError, ShutdownDeadline, embed};

/// A service that inserts its records into a database, in its own transactions.
///
/// Its function is called once the database is reachable, even if Kafka and the schema registry are not. Records that
/// are pending at shutdown stay in the database, and are produced when the service runs again.
#[derive(Debug)]
pub struct OutboxService<D> {
    info: ServiceInfo,
    name: &'static str,
    pub(crate) topics: Vec<TopicSchemas>,
    numbered: Vec<TopicSchemas>,
    database: PhantomData<fn() -> D>,
}

impl<D: Storage> OutboxService<D> {
    /// Creates a service. `name` identifies its outbox in the tables, and also serves as its consumer group and
    /// transactional id.
    pub fn new(info: ServiceInfo, name: &'static str) -> Self {
        Self { info, name: prefix::name(name), topics: Vec::new(), numbered: Vec::new(), database: PhantomData }
    }

    /// Declares a topic that the service produces to.
    #[must_use]
    pub fn topic<K: Format, V: Format>(mut self, topic: Topic<K, V>) -> Self {
        self.topics.push(TopicSchemas::of(topic));
        self.numbered.push(TopicSchemas::of(topic));
        self
    }

    fn shared(self) -> Arc<Shared> {
        Arc::new(Shared::new(self.name, Encoder::new(self.topics, self.numbered)))
    }

    /// Runs the service until its function returns or shutdown is requested.
    ///
    /// `url` is the database URL. The exit code is 0 if the function returned `Ok` or shutdown was requested. Otherwise
    /// it is 1, with a message on stderr.
    pub fn run<F, Fut>(self, url: &str, produce: F) -> ExitCode
    where
        F: FnOnce(Outbox<D>, Context) -> Fut,
        Fut: Future<Output = Result<(), HandlerError>> + Send,
    {
        service::run(self.info, async |service| {
            let service = Arc::new(service);
            let work = async |outbox| {
                let outbox = Outbox { service: Some(ServiceHandle::of_process(&service)), ..outbox };
                drive(&service, produce(outbox, service.context())).await
            };
            self.serve(url, &service, work).await
        })
    }

    /// Connects to the database at `url` and starts the relay, inside an application; see [`embed`].
    ///
    /// # Errors
    ///
    /// Fails if the configuration or the URL is not valid, at the connect timeout, or on a current-thread Tokio runtime.
    pub async fn connect_now(self, url: &str, config: embed::Config) -> Result<Outbox<D>, embed::Error> {
        Ok(Outbox::clone(&*self.connect(url, config).await?))
    }

    /// As [`connect_now`](Self::connect_now), with the outbox in a wrapper.
    #[doc(hidden)]
    pub async fn connect(self, url: &str, config: embed::Config) -> Result<embed::Connected<Outbox<D>>, embed::Error> {
        if Handle::try_current().is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::CurrentThread) {
            return Err(embed::Error::new(
                ErrorKind::Config,
                "the relay of an outbox needs a multi-threaded Tokio runtime",
            ));
        }
        let url = url.to_owned();
        let connected = embed::connect(self.info, config, async move |service, connected| {
            let service = Arc::new(service);
            let share = async |outbox| {
                connected.send(outbox).ok();
                service.shutdown().wait().await;
                Ok(())
            };
            self.serve(&url, &service, share).await
        })
        .await?;
        let service = Some(connected.service().clone());
        Ok(connected.map(|outbox| Outbox { service, ..outbox }))
    }

    /// Runs the relay while `work` uses the outbox.
    async fn serve<F>(self, url: &str, service: &Arc<Service>, work: F) -> Result<(), ServiceError>
    where
        F: AsyncFnOnce(Outbox<D>) -> Result<(), ServiceError>,
    {
        let options = D::options(url).map_err(|error| ServiceError::Database { reason: error.to_string() })?;
        await_database::<D>(service, &options).await;
        if service.shutdown().is_set() {
            return Ok(());
        }
        let (shared, finishing) = (self.shared(), StopSignal::new());
        let database = PoolOptions::new().connect_lazy_with(options.clone());
        let mut relay = tokio::spawn(Relay::<D>::new(service, &shared, options, finishing.clone()).run());
        service.readiness().started();
        let outcome = work(Outbox { shared, database, service: None }).await;
        finishing.set();
        // Use a timer of the watch thread, because the application's runtime may be shutting down.
        let overdue = service.watch().spawn(async { sleep(ShutdownDeadline::FLUSH).await });
        tokio::select! {
            _ = &mut relay => {}
            _ = overdue => {
                relay.abort();
                tracing::warn!("records remain in the outbox; they will be produced when the service runs again");
            }
        }
        outcome
    }
}

impl<D: Storage> OutboxService<D> {
    /// Runs the function for at most `limit`, and takes the rows that it has inserted.
    pub(crate) async fn run_without_relay<F, Fut>(
        self,
        url: &str,
        limit: Duration,
        produce: F,
    ) -> Result<Vec<(&'static str, OwnedRecord)>, HandlerError>
    where
        F: FnOnce(Outbox<D>, Context) -> Fut,
        Fut: Future<Output = Result<(), HandlerError>> + Send,
    {
        let stop_signal = StopSignal::new();
        let context = Context::new(self.info, "0".to_owned(), stop_signal.clone());
        let service = Some(ServiceHandle::in_memory(self.info, || {}));
        let (options, shared) = (D::options(url)?, self.shared());
        let mut connection = options.connect().await?;
        D::create_tables(&mut connection).await?;
        let database = PoolOptions::new().connect_lazy_with(options);
        let mut producing = pin!(produce(Outbox { shared: Arc::clone(&shared), database, service }, context));
        let outcome = timeout(limit, &mut producing).await;
        if outcome.is_err() {
            stop_signal.set();
        }
        match outcome {
            Ok(outcome) => outcome?,
            Err(_) => timeout(ShutdownDeadline::WORK, producing).await.unwrap_or(Ok(()))?,
        }
        let written = take_all::<D>(&mut connection, &shared).await?;
        connection.close().await?;
        Ok(written)
    }
}

/// Waits until the database is reachable or the service shuts down. Meanwhile `/ready` shows the reason.
async fn await_database<D: Storage>(service: &Service, options: &<D::Connection as sqlx::Connection>::Options) {
    let mut backoff = Backoff::startup();
    while !service.shutdown().is_set() {
        match with_timeout(options.connect()).await {
            Ok(connection) => {
                connection.close().await.ok();
                break;
            }
            Err(reason) => {
                service.set_waiting(Need::Outbox, &reason);
                service.pause(backoff.pause()).await;
            }
        }
    }
    service.readiness().mark_met(Need::Outbox);
}

/// Removes and returns all rows, acting as the only relay.
async fn take_all<D: Storage>(
    connection: &mut D::Connection,
    shared: &Shared,
) -> Result<Vec<(&'static str, OwnedRecord)>, HandlerError> {
    let me = Relayer { instance: "test".to_owned(), name: "test".to_owned(), beats: 0 };
    let last = D::relayer(connection, shared.name).await?;
    D::relieve(connection, shared.name, &last, &me).await?;
    let (mut written, mut ids) = (Vec::new(), NO_IDS.to_owned());
    while let Some(next) = D::next(connection, shared.name, &me, &ids, "", MAX_ROWS).await?
        && !next.rows.is_empty()
    {
        ids = row::ids(&next.rows);
        for row in next.rows {
            let topic = shared.encoder.topics()[shared.encoder.number(&row.topic)?].topic;
            written.push((topic, row.into_record().map_err(HandlerError::reject)?));
        }
    }
    Ok(written)
}
