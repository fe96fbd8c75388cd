//! Parses one query in the dialect of PostgreSQL, with Flink's windows, and finds the stages that it reads.
//!
//! The parser and everything that walks its tree are recursive, and it backtracks. So the depth of the tree is limited
//! before it exists, and the parser's work while it runs.

use std::any::TypeId;
use std::cell::Cell;
use std::ops::Range;

use sqlparser::ast::{
    self, FunctionArg, FunctionArgExpr, FunctionArguments, Ident, ObjectName, SetExpr, TableAlias, TableFactor,
};
use sqlparser::dialect::{self, PostgreSqlDialect, Precedence};
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{self, Token, TokenWithSpan, Tokenizer};

use super::error::{Result, Span};

const MAX_TOKENS: usize = 20_000;
/// The most tokens on a path into the query without a comma or a `WHEN`, which bounds the length of a chain of operators.
const MAX_CHAIN: usize = 1_500;
const MAX_NESTING: usize = 48;
const MAX_SELECTS: usize = 100;
/// How often the parser may begin an expression, for each token.
const ATTEMPTS: usize = 16;
const WINDOW_FUNCTIONS: [&str; 4] = ["TUMBLE", "HOP", "SESSION", "CUMULATE"];

/// A query whose syntax is correct.
#[derive(Debug)]
pub(crate) struct Query {
    pub(super) syntax: Box<ast::Query>,
    /// Its tokens, without spaces and comments.
    tokens: Vec<(Token, Span)>,
}

/// PostgreSQL, with names in backticks and `FOR SYSTEM_TIME`.
#[derive(Debug)]
struct Dialect {
    attempts_left: Cell<usize>,
}

impl Query {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let dialect = Dialect { attempts_left: Cell::new(0) };
        let tokens = tokenize(text, &dialect)?;
        check_size(&tokens)?;
        check_statement(&tokens, text)?;
        dialect.attempts_left.set(ATTEMPTS * tokens.len());
        let mut parser = Parser::new(&dialect).with_recursion_limit(MAX_NESTING);
        parser = parser.with_tokens_with_locations(without_table_arguments(&tokens));
        let parsed = parser.parse_query().and_then(|syntax| {
            while parser.consume_token(&Token::SemiColon) {}
            let next = parser.peek_token();
            if next.token == Token::EOF { Ok(syntax) } else { parser.expected("the end of the query", next) }
        });
        let syntax = parsed.map_err(|error| syntax_error(&error, &tokens, bytes(parser.peek_token().span)))?;
        Ok(Self { syntax, tokens })
    }

    /// The stages that the query reads, each at its first mention. `stages` and `topics` are the names that exist.
    pub(crate) fn inputs<'n>(&self, stages: &[&'n str], topics: &[&str]) -> Result<Vec<(&'n str, Span)>> {
        let (mut tables, mut inputs) = (Vec::new(), Vec::<(&str, Span)>::new());
        tables_of(&self.syntax, &mut Vec::new(), &mut tables);
        for table in tables {
            let Some(stage) = stages.iter().find(|stage| names_stage(table, stage)) else {
                return Err(unknown_stage(table, stages, topics));
            };
            if inputs.iter().all(|(known, _)| known != stage) {
                inputs.push((stage, span(table)));
            }
        }
        if inputs.is_empty() {
            return Err(self
                .find("SELECT", Span::default())
                .unsupported("a query that reads no stage", "add `FROM STAGE`"));
        }
        Ok(inputs)
    }

    /// The first occurrence of a keyword from the start of `after` on; otherwise `after`.
    pub(super) fn find(&self, keyword: &str, after: Span) -> Span {
        let mut rest = self.tokens.iter().skip_while(|(_, at)| at.start < after.start);
        rest.find(|(token, _)| is_word(token, keyword)).map_or(after, |(_, at)| *at)
    }

    /// Extends a range until its parentheses are balanced. An empty one becomes the first token.
    pub(crate) fn balanced(&self, at: Span) -> Range<usize> {
        let step = |token: &Token| i32::from(*token == Token::LParen) - i32::from(*token == Token::RParen);
        let mut first = self.tokens.partition_point(|(_, token)| token.end <= at.start).min(self.tokens.len() - 1);
        let mut last = self.tokens.partition_point(|(_, token)| token.start < at.end).max(first + 1) - 1;
        let (mut depth, mut lowest) = (0, 0);
        for (token, _) in &self.tokens[first..=last] {
            depth += step(token);
            lowest = lowest.min(depth);
        }
        let mut open = depth - lowest;
        while lowest < 0 && first > 0 {
            first -= 1;
            lowest += step(&self.tokens[first].0);
        }
        while open > 0 && last + 1 < self.tokens.len() {
            last += 1;
            open += step(&self.tokens[last].0);
        }
        self.tokens[first].1.start..self.tokens[last].1.end
    }
}

impl super::Error {
    /// The range of an error of [`Query::parse`].
    pub(crate) fn range(&self) -> Range<usize> {
        self.at.range()
    }
}

fn unknown_stage(table: &Ident, stages: &[&str], topics: &[&str]) -> super::Error {
    let help = match topics.iter().find(|topic| names_stage(table, topic)) {
        Some(topic) => format!("add the stage `{}: {{ source: {topic} }}`, or `table` for a table", folded(table)),
        None => match schema::suggest::nearest(&folded(table), stages.iter().copied()) {
            Some(near) => format!("did you mean `{}`?", near.replace('-', "_")),
            None => "write the name of another stage of this flow".to_owned(),
        },
    };
    span(table).unknown(format!("stage `{}` is not declared", table.value)).help(help)
}

/// The range of a token. [`tokenize`] has stored byte offsets as its columns.
pub(super) fn bytes(span: tokenizer::Span) -> Span {
    let offset = |location: tokenizer::Location| usize::try_from(location.column).unwrap_or(0).saturating_sub(1);
    Span { start: offset(span.start), end: offset(span.end) }
}

pub(super) fn span(name: &Ident) -> Span {
    bytes(name.span)
}

/// A name as PostgreSQL sees it: in lower case, unless it has quotes.
pub(super) fn folded(name: &Ident) -> String {
    if name.quote_style.is_some() { name.value.clone() } else { name.value.to_lowercase() }
}

/// The last part of a name such as `public.orders`.
pub(super) fn last_part(name: &ObjectName) -> Option<&Ident> {
    name.0.last()?.as_ident()
}

pub(super) fn names_stage(name: &Ident, stage: &str) -> bool {
    folded(name).replace('-', "_") == stage.replace('-', "_")
}

/// The name, the arguments and the alias of a function in `FROM`.
pub(super) fn table_function(factor: &TableFactor) -> Option<(&Ident, &[FunctionArg], Option<&TableAlias>)> {
    let (name, arguments, alias) = match factor {
        TableFactor::Table { name, args: Some(arguments), alias, .. } => (name, &arguments.args, alias),
        TableFactor::Function { name, args, alias, .. } => (name, args, alias),
        TableFactor::TableFunction { expr: ast::Expr::Function(call), alias } => match &call.args {
            FunctionArguments::List(list) => (&call.name, &list.args, alias),
            _ => return None,
        },
        _ => return None,
    };
    Some((last_part(name)?, arguments, alias.as_ref()))
}

pub(super) fn is_window_function(name: &Ident) -> bool {
    WINDOW_FUNCTIONS.iter().any(|known| name.value.eq_ignore_ascii_case(known))
}

/// The expression of an argument, with or without a name.
pub(super) fn argument(argument: &FunctionArg) -> Option<&ast::Expr> {
    let (FunctionArg::Named { arg, .. } | FunctionArg::ExprNamed { arg, .. } | FunctionArg::Unnamed(arg)) = argument;
    if let FunctionArgExpr::Expr(value) = arg { Some(value) } else { None }
}

/// Adds the tables that a query names, except those that a `WITH` has `defined`.
fn tables_of<'q>(query: &'q ast::Query, defined: &mut Vec<String>, tables: &mut Vec<&'q Ident>) {
    let outer = defined.len();
    for (with, table) in query.with.iter().flat_map(|with| with.cte_tables.iter().map(move |table| (with, table))) {
        defined.extend(with.recursive.then(|| folded(&table.alias.name)));
        tables_of(&table.query, defined, tables);
        defined.push(folded(&table.alias.name));
    }
    let (mut bodies, mut items) = (vec![&*query.body], Vec::new());
    while let Some(body) = bodies.pop() {
        match body {
            SetExpr::Select(select) => items.extend(&select.from),
            SetExpr::Query(inner) => tables_of(inner, defined, tables),
            SetExpr::SetOperation { left, right, .. } => bodies.extend([&**right, &**left]),
            _ => {}
        }
    }
    let factors =
        |item: &'q ast::TableWithJoins| [&item.relation].into_iter().chain(item.joins.iter().map(|it| &it.relation));
    let mut open: Vec<&TableFactor> = items.into_iter().flat_map(factors).rev().collect();
    while let Some(factor) = open.pop() {
        let windowed = table_function(factor).filter(|(name, ..)| is_window_function(name));
        let mut named = None;
        match (factor, windowed.and_then(|(_, arguments, _)| argument(arguments.first()?))) {
            (_, Some(ast::Expr::Identifier(name))) => named = Some(name),
            (TableFactor::Derived { subquery, .. }, _) | (_, Some(ast::Expr::Subquery(subquery))) => {
                tables_of(subquery, defined, tables);
            }
            (TableFactor::Table { name, args: None, .. }, _) => named = last_part(name),
            (TableFactor::NestedJoin { table_with_joins, .. }, _) => open.extend(factors(table_with_joins).rev()),
            _ => {}
        }
        tables.extend(named.filter(|name| !defined.contains(&folded(name))));
    }
    defined.truncate(outer);
}

fn is_word(token: &Token, keyword: &str) -> bool {
    matches!(token, Token::Word(word) if word.quote_style.is_none() && word.value.eq_ignore_ascii_case(keyword))
}

fn tokenize(text: &str, dialect: &Dialect) -> Result<Vec<(Token, Span)>> {
    // Locations are asked for in ascending order, so one pass over the text finds all offsets.
    let (mut rest, mut line, mut column) = (text.chars(), 1, 1);
    let mut offset = |location: tokenizer::Location| {
        while (line, column) < (location.line, location.column)
            && let Some(letter) = rest.next()
        {
            (line, column) = if letter == '\n' { (line + 1, 1) } else { (line, column + 1) };
        }
        text.len() - rest.as_str().len()
    };
    let tokens = Tokenizer::new(dialect, text).tokenize_with_location().map_err(|error| {
        let start = text.floor_char_boundary(offset(error.location).min(text.trim_end().len().saturating_sub(1)));
        let at = Span { start, end: text.ceil_char_boundary(start + 1) };
        at.syntax(format!("the query is not valid SQL: {}", error.message.to_lowercase()))
    })?;
    let tokens = tokens.into_iter().filter(|token| !matches!(token.token, Token::Whitespace(_) | Token::EOF));
    Ok(tokens.map(|it| (it.token, Span { start: offset(it.span.start), end: offset(it.span.end) })).collect())
}

fn check_size(tokens: &[(Token, Span)]) -> Result<()> {
    let (mut chains, mut selects) = (vec![0], 0);
    for (position, (token, at)) in tokens.iter().enumerate() {
        selects += usize::from(["SELECT", "JOIN", "UNION"].iter().any(|word| is_word(token, word)));
        let is_nested = chains.len() > 1;
        match (token, chains.last_mut()) {
            (Token::Comma, Some(chain)) => *chain = 0,
            (_, Some(chain)) if is_word(token, "WHEN") => *chain = 0,
            (_, Some(chain)) => *chain += 1,
            (_, None) => {}
        }
        if matches!(token, Token::LParen | Token::LBracket) || is_word(token, "CASE") {
            chains.push(0);
        } else if is_nested && (matches!(token, Token::RParen | Token::RBracket) || is_word(token, "END")) {
            chains.pop();
        }
        let chain: usize = chains.iter().sum();
        if position > MAX_TOKENS || chain > MAX_CHAIN || chains.len() > MAX_NESTING || selects > MAX_SELECTS {
            return Err(at.too_complex());
        }
    }
    Ok(())
}

/// Refuses other statements and dialects, by words that the parser would report only as unexpected.
fn check_statement(tokens: &[(Token, Span)], text: &str) -> Result<()> {
    let Some((first, at)) = tokens.first() else {
        return Err(Span { start: 0, end: text.len() }.syntax("the query is empty").help("write a `SELECT`"));
    };
    if let Some(word) = ["CREATE", "INSERT", "UPDATE", "DELETE", "DROP", "ALTER"].iter().find(|it| is_word(first, it)) {
        let help = "write only the `SELECT`; declare topics in the manifest, and write to them with a `sink` stage";
        return Err(at.unsupported(&format!("`{word}`"), help));
    }
    let foreign = [
        (["EMIT", "CHANGES"], "ksqlDB's `EMIT CHANGES`", "remove it; a query always emits its changes"),
        (["EMIT", "FINAL"], "ksqlDB's `EMIT FINAL`", "write `emit: final` beside `sql`"),
        (["WINDOW", "TUMBLING"], "ksqlDB's `WINDOW`", "write `GROUP BY TUMBLE(event_time, INTERVAL '1' MINUTE)`"),
        (
            ["WINDOW", "HOPPING"],
            "ksqlDB's `WINDOW`",
            "write `GROUP BY HOP(event_time, SLIDE, SIZE)`, with two intervals",
        ),
        (["WINDOW", "SESSION"], "ksqlDB's `WINDOW`", "write `GROUP BY SESSION(event_time, INTERVAL '1' MINUTE)`"),
    ];
    for pair in tokens.windows(2) {
        let [(one, start), (other, end)] = pair else { continue };
        if let Some((_, construct, help)) = foreign.iter().find(|([a, b], ..)| is_word(one, a) && is_word(other, b)) {
            return Err(start.to(*end).unsupported(construct, *help));
        }
        if is_word(one, "MATCH_RECOGNIZE") && *other == Token::LParen {
            return Err(start.unsupported("`MATCH_RECOGNIZE`", "match the pattern in a `process` stage"));
        }
        if is_word(one, "WITHIN") && matches!(other, Token::Number(..)) {
            let help = "add `AND b.event_time BETWEEN a.event_time AND a.event_time + INTERVAL '1' HOUR` to `ON`";
            return Err(start.unsupported("ksqlDB's `WITHIN`", help));
        }
    }
    Ok(())
}

/// Makes `TUMBLE(TABLE t PARTITION BY k, ...)` an ordinary call, `TUMBLE(t, k, ...)`.
fn without_table_arguments(tokens: &[(Token, Span)]) -> Vec<TokenWithSpan> {
    // For each open parenthesis, whether it has the arguments of a window function.
    let (mut open, mut kept) = (Vec::new(), Vec::with_capacity(tokens.len()));
    for (position, (token, at)) in tokens.iter().enumerate() {
        let previous = position.checked_sub(1).map_or(&Token::EOF, |position| &tokens[position].0);
        let is_argument = open.last() == Some(&true);
        let token = match token {
            Token::LParen => {
                open.push(WINDOW_FUNCTIONS.iter().any(|name| is_word(previous, name)));
                Token::LParen
            }
            Token::RParen => {
                open.pop();
                Token::RParen
            }
            _ if is_argument && (is_word(token, "TABLE") || is_word(token, "PARTITION")) => continue,
            _ if is_argument && is_word(token, "BY") => Token::Comma,
            _ => token.clone(),
        };
        let location = |offset: usize| tokenizer::Location::new(1, offset as u64 + 1);
        kept.push(TokenWithSpan::at(token, location(at.start), location(at.end)));
    }
    kept
}

/// `next` is the token at which the parser has stopped. It counts if the message names no place.
fn syntax_error(error: &ParserError, tokens: &[(Token, Span)], next: Span) -> super::Error {
    let (ParserError::ParserError(message) | ParserError::TokenizerError(message)) = error else {
        return tokens[0].1.too_complex();
    };
    let (message, column) = message.rsplit_once(" at Line: 1, Column: ").unwrap_or((message, ""));
    let is_place = |at: &Span| column.parse().map_or(*at == next, |column: usize| column == at.start + 1);
    let position = tokens.iter().position(|(_, at)| is_place(at)).unwrap_or(tokens.len() - 1);
    let message =
        message.replacen("Expected:", "expected", 1).replace("found: EOF", "found the end").replace("found:", "found");
    let error = tokens[position].1.syntax(format!("the query is not valid SQL: {message}"));
    if tokens[position].0 == Token::Minus { error.help("write `_` for the `-` in the name of a stage") } else { error }
}

impl dialect::Dialect for Dialect {
    fn dialect(&self) -> TypeId {
        TypeId::of::<PostgreSqlDialect>()
    }

    fn parse_prefix(&self, _: &mut Parser<'_>) -> Option<std::result::Result<ast::Expr, ParserError>> {
        let Some(left) = self.attempts_left.get().checked_sub(1) else {
            return Some(Err(ParserError::RecursionLimitExceeded));
        };
        self.attempts_left.set(left);
        None
    }

    fn is_identifier_start(&self, letter: char) -> bool {
        PostgreSqlDialect {}.is_identifier_start(letter)
    }

    fn is_identifier_part(&self, letter: char) -> bool {
        PostgreSqlDialect {}.is_identifier_part(letter)
    }

    fn is_reserved_for_identifier(&self, keyword: Keyword) -> bool {
        PostgreSqlDialect {}.is_reserved_for_identifier(keyword)
    }

    fn is_table_alias(&self, keyword: &Keyword, parser: &mut Parser<'_>) -> bool {
        PostgreSqlDialect {}.is_table_alias(keyword, parser)
    }

    fn get_next_precedence(&self, parser: &Parser<'_>) -> Option<std::result::Result<u8, ParserError>> {
        PostgreSqlDialect {}.get_next_precedence(parser)
    }

    fn prec_value(&self, precedence: Precedence) -> u8 {
        PostgreSqlDialect {}.prec_value(precedence)
    }

    fn allow_extract_custom(&self) -> bool {
        true
    }

    fn allow_extract_single_quotes(&self) -> bool {
        true
    }

    fn supports_filter_during_aggregation(&self) -> bool {
        true
    }

    fn supports_group_by_expr(&self) -> bool {
        true
    }

    fn supports_nested_comments(&self) -> bool {
        true
    }

    fn supports_numeric_literal_underscores(&self) -> bool {
        true
    }

    fn supports_string_escape_constant(&self) -> bool {
        true
    }

    fn supports_table_versioning(&self) -> bool {
        true
    }

    fn supports_tilde_like_match_operator(&self) -> bool {
        true
    }
}
