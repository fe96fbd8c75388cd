//! Seeded inserts, updates and deletes, in SQL that both databases accept.

use fastrand::Rng;

const CUSTOMERS: u32 = 40;
/// So many that most rows do not change again, which would hide a lost change.
const ORDERS: u32 = 4000;

pub(super) struct Changes {
    random: Rng,
    /// The last id that was given to an order by a change of its primary key.
    moved: u32,
}

impl Changes {
    pub(super) fn new(seed: u64) -> Self {
        Self { random: Rng::with_seed(seed), moved: ORDERS }
    }

    pub(super) fn transaction(&mut self, changes: usize) -> String {
        let statements: Vec<String> = (0..changes).map(|_| self.change()).collect();
        format!("BEGIN; {}; COMMIT", statements.join("; "))
    }

    fn change(&mut self) -> String {
        let random = &mut self.random;
        let customer = format!("'00000000-0000-4000-8000-{:012x}'", random.u32(..CUSTOMERS));
        let buyer = if random.u8(..10) == 0 { "NULL" } else { &customer };
        let tier = ["bronze", "silver", "gold"][random.usize(..3)];
        let order = random.u32(..ORDERS);
        let sku = ["tea", "crème \"brûlée\""][random.usize(..2)];
        // A 64-bit float cannot hold these amounts.
        let amount = format!("{}.{:02}", random.i64(-1000..10_i64.pow(17)), random.u8(..100));
        let time = format!("'2026-03-29 02:30:00.{:06}'", random.u32(..1_000_000));
        let number = if random.bool() { "NULL".to_owned() } else { random.i16(..).to_string() };
        let delete_customer = format!("DELETE FROM shop.customers WHERE id = {customer}");
        let delete_order = format!("DELETE FROM shop.orders WHERE id = {order}");
        let delete_item = format!("DELETE FROM shop.items WHERE order_id = {order} AND sku = '{sku}'");
        match random.u8(..40) {
            0 => delete_customer,
            1..3 => format!(
                "{delete_customer}; INSERT INTO shop.customers VALUES ({customer}, '{tier}', '19{:02}-02-28', {}, \
                 '{{\"visits\": {order}}}', repeat('zoë {order} ', 500))",
                random.u8(..100),
                random.bool(),
            ),
            3..6 => format!("UPDATE shop.customers SET tier = '{tier}' WHERE id = {customer}"),
            6..12 => delete_order,
            12..22 => format!(
                "{delete_order}; INSERT INTO shop.orders (id, customer, amount, placed, discount) \
                 VALUES ({order}, {buyer}, {amount}, {time}, {number})"
            ),
            22..27 => format!("UPDATE shop.orders SET customer = {buyer}, amount = {amount} WHERE id = {order}"),
            27 => {
                self.moved += 1;
                format!("UPDATE shop.orders SET id = {} WHERE id = {order}", self.moved)
            }
            28..32 => delete_item,
            32..38 => format!(
                "{delete_item}; INSERT INTO shop.items VALUES ({order}, '{sku}', {number}, {}, {time})",
                random.f64()
            ),
            _ => format!("UPDATE shop.items SET quantity = {number} WHERE order_id = {order}"),
        }
    }
}
