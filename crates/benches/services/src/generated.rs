//! The workloads, written on the generated code of `examples/shop`.

use std::num::NonZeroUsize;
use std::process::ExitCode;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};

use shop_billing::{Billing, Context, HandlerError, Message};
use shop_checkout::Checkout;
use shop_checkout::embed::Config;
use shop_events::Payment;
use topology_bench::meter::Meter;
use topology_runtime::format::{Avro, Utf8};
use topology_runtime::{BatchHandler, Consumer, Output, ServiceInfo};

use crate::events::{COUNT, order};
use crate::senders;

pub(crate) fn run(workload: &str) -> ExitCode {
    match workload {
        "produce" => shop_checkout::run(produce),
        "send" => senders::runtime().block_on(send()),
        "process" => shop_revenue::run(),
        "batch" => consume_batches(),
        _ => shop_billing::run(Counting::default()),
    }
}

async fn produce(checkout: Checkout, context: Context) -> Result<(), HandlerError> {
    let mut meter = Meter::begin(std::process::id());
    for number in 0..*COUNT {
        let order = order(number);
        checkout.send_orders(&order.id, &order).queue().await?;
        if number == 0 {
            checkout.flush().await?;
            meter = Meter::begin(std::process::id());
        }
    }
    checkout.flush().await?;
    meter.report();
    context.stopping().await;
    Ok(())
}

async fn send() -> ExitCode {
    let checkout = Checkout::connect_now(Config::from_env()).await.expect("the cluster responds");
    let sender = |numbers: std::ops::Range<u32>| {
        let checkout = checkout.clone();
        async move {
            for order in numbers.map(order) {
                let record = checkout.send_orders(&order.id, &order).header("source", "web");
                record.await.expect("the brokers accept every record");
            }
        }
    };
    senders::measure(sender).await;
    ExitCode::SUCCESS
}

/// Runs the equivalent of the code that is generated for `billing` with `batch: 256`.
fn consume_batches() -> ExitCode {
    let max_batch_size = NonZeroUsize::new(256).expect("256 is not 0");
    Consumer::new(ServiceInfo { topology: "shop", name: "billing" }, "shop-billing")
        .batch_handler(shop_billing::topics::PAYMENTS, max_batch_size, Counting::default())
        .run()
}

#[derive(Default)]
struct Counting {
    count: AtomicU32,
    meter: OnceLock<Meter>,
}

impl Counting {
    /// Counts `count` more payments, and reports the cost to the driver once all have arrived.
    fn add(&self, count: u32) {
        let before = self.count.fetch_add(count, Ordering::Relaxed);
        if before == 0 && count > 0 {
            drop(self.meter.set(Meter::begin(std::process::id())));
        }
        if before < *COUNT && before + count >= *COUNT {
            self.meter.get().expect("the first record started the meter").report();
        }
    }
}

impl Billing for Counting {
    async fn payments(&self, message: Message<String, Payment>, _: &Context) -> Result<(), HandlerError> {
        if message.value.amount.unscaled() > 0 {
            self.add(1);
        }
        Ok(())
    }
}

impl BatchHandler<Utf8, Avro<Payment>> for Counting {
    async fn handle(
        &self,
        messages: Vec<Message<String, Payment>>,
        _: &Context,
        _: &mut Output,
    ) -> Result<(), HandlerError> {
        let paid = messages.iter().filter(|message| message.value.amount.unscaled() > 0).count();
        self.add(u32::try_from(paid).expect("a batch has at most 1024 records"));
        Ok(())
    }
}
