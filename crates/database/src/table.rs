//! Tables and their columns, in the same form for every server.

use std::collections::BTreeMap;

use crate::session::Row;

#[derive(Debug)]
pub(crate) struct Table {
    /// `SCHEMA.TABLE`.
    pub(crate) name: String,
    /// Its name in a statement.
    pub(crate) quoted: String,
    /// A word for each of its files, which a truncation replaces.
    pub(crate) storage: String,
    pub(crate) columns: Vec<Column>,
    /// The result of the server's query for tables, for the requirements of that server.
    pub(crate) attributes: Row,
}

#[derive(Debug)]
pub(crate) struct Column {
    pub(crate) name: String,
    pub(crate) position: u32,
    /// Its position in the primary key.
    pub(crate) key_position: Option<u32>,
    /// Its type as a statement has it, such as `numeric(10,2)[]`.
    pub(crate) declared: String,
    /// The name of the type behind any domain or array, such as `numeric`.
    pub(crate) base: String,
    /// The members of an enum, separated by commas, each in a form that changes if it is renamed.
    pub(crate) labels: String,
    /// The number of digits or bits.
    pub(crate) precision: Option<u32>,
    /// The number of digits after the point, of a number or of seconds.
    pub(crate) scale: Option<u32>,
    /// 0 unless it is an array.
    pub(crate) dimensions: u32,
    pub(crate) is_nullable: bool,
    pub(crate) is_readable: bool,
    /// Whether the server's log has its values.
    pub(crate) is_replicated: bool,
}

impl Table {
    /// The tables by name, from the results of a server's two queries.
    pub(crate) fn all(tables: Vec<Row>, columns: &[Row]) -> BTreeMap<String, Self> {
        let table = |row: Row| Self {
            name: row.text("name").to_owned(),
            quoted: row.text("quoted").to_owned(),
            storage: row.text("storage").to_owned(),
            columns: Vec::new(),
            attributes: row,
        };
        let mut tables: BTreeMap<_, _> = tables.into_iter().map(table).map(|it| (it.name.clone(), it)).collect();
        for row in columns {
            if let Some(table) = tables.get_mut(row.text("parent")) {
                table.columns.push(Column::of(row));
            }
        }
        tables
    }

    /// The name of a column in Debezium's lists.
    pub(crate) fn path(&self, column: &Column) -> String {
        format!("{}.{}", self.name, column.name)
    }
}

impl Column {
    fn of(row: &Row) -> Self {
        Self {
            name: row.text("name").to_owned(),
            position: row.number("ordinal").unwrap_or(0),
            key_position: row.number("key_position"),
            declared: row.text("declared").to_owned(),
            base: row.text("base").to_owned(),
            labels: row.text("labels").to_owned(),
            precision: row.number("digits"),
            scale: row.number("scale"),
            dimensions: row.number("dimensions").unwrap_or(0),
            is_nullable: row.is("nullable"),
            is_readable: row.is("readable"),
            is_replicated: row.is("replicated"),
        }
    }
}
