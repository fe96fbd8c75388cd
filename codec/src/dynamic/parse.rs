//! Parses the text of a schema into an arena.
//!
//! Schemas come from a registry or the generator and are already validated, so errors carry no source location.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{Arena, Field, Logical, Name, Node, NodeId, Primitive, Time};

const MAX_DEPTH: usize = 128;

impl Arena {
    /// Adds a schema after the schemas that it references, and returns its root.
    pub fn parse(&mut self, references: &[String], text: &str) -> Result<NodeId, String> {
        let mut parser = Parser { arena: self, names: BTreeMap::new() };
        for reference in references {
            parser.text(reference)?;
        }
        parser.text(text)
    }
}

struct Parser<'a> {
    arena: &'a mut Arena,
    names: BTreeMap<String, NodeId>,
}

/// The parser's position in a schema. Names without a namespace inherit the enclosing one.
#[derive(Clone, Copy)]
struct NameScope<'a> {
    namespace: &'a str,
    depth: usize,
}

impl NameScope<'_> {
    fn full_name(self, name: &str) -> String {
        if name.contains('.') || self.namespace.is_empty() {
            name.trim_start_matches('.').to_owned()
        } else {
            format!("{}.{name}", self.namespace)
        }
    }
}

impl Parser<'_> {
    fn text(&mut self, text: &str) -> Result<NodeId, String> {
        let json: Value = serde_json::from_str(text).map_err(|error| error.to_string())?;
        self.node(&json, NameScope { namespace: "", depth: 0 })
    }

    fn node(&mut self, json: &Value, scope: NameScope<'_>) -> Result<NodeId, String> {
        if scope.depth > MAX_DEPTH {
            return Err(format!("it is nested more than {MAX_DEPTH} levels deep"));
        }
        let deeper = NameScope { depth: scope.depth + 1, ..scope };
        match json {
            Value::String(name) => self.named(name, scope),
            Value::Array(branches) => {
                let branches = branches.iter().map(|branch| self.node(branch, deeper)).collect::<Result<_, _>>()?;
                Ok(self.arena.add(Node::Union(branches)))
            }
            Value::Object(_) => self.object(json, deeper),
            _ => Err(format!("expected a type, found `{json}`")),
        }
    }

    fn named(&mut self, name: &str, scope: NameScope<'_>) -> Result<NodeId, String> {
        if let Some(primitive) = Primitive::named(name) {
            return Ok(self.arena.add(Node::Primitive { primitive, logical: None }));
        }
        let full = scope.full_name(name);
        let known = self.names.get(&full).or_else(|| self.names.get(name));
        known.copied().ok_or_else(|| format!("the type `{full}` is not defined"))
    }

    fn object(&mut self, json: &Value, scope: NameScope<'_>) -> Result<NodeId, String> {
        let Some(kind) = json["type"].as_str() else { return self.node(&json["type"], scope) };
        let node = match kind {
            "record" | "error" => return self.record(json, scope),
            "enum" => return self.enumeration(json, scope),
            "fixed" => return self.fixed(json, scope),
            "array" => Node::Array(self.node(&json["items"], scope)?),
            "map" => Node::Map(self.node(&json["values"], scope)?),
            _ => match Primitive::named(kind) {
                Some(primitive) => Node::Primitive { primitive, logical: logical(json) },
                None => return self.named(kind, scope),
            },
        };
        Ok(self.arena.add(node))
    }

    fn record(&mut self, json: &Value, scope: NameScope<'_>) -> Result<NodeId, String> {
        let (name, namespace) = name(json, scope)?;
        let id = self.define(&name)?;
        let scope = NameScope { namespace: &namespace, ..scope };
        let listed = json["fields"].as_array().ok_or_else(|| format!("record `{}` has no fields", name.full))?;
        let fields = listed.iter().map(|field| self.field(field, scope)).collect::<Result<_, _>>()?;
        self.arena.set(id, Node::Record { name, fields });
        Ok(id)
    }

    fn field(&mut self, json: &Value, scope: NameScope<'_>) -> Result<Field, String> {
        let name = json["name"].as_str().ok_or("a field has no name")?;
        Ok(Field {
            name: name.to_owned(),
            aliases: strings(&json["aliases"]),
            default: json.get("default").cloned(),
            node: self.node(&json["type"], scope)?,
        })
    }

    fn enumeration(&mut self, json: &Value, scope: NameScope<'_>) -> Result<NodeId, String> {
        let (name, _) = name(json, scope)?;
        let id = self.define(&name)?;
        let default = json["default"].as_str().map(str::to_owned);
        self.arena.set(id, Node::Enum { name, symbols: strings(&json["symbols"]), default });
        Ok(id)
    }

    fn fixed(&mut self, json: &Value, scope: NameScope<'_>) -> Result<NodeId, String> {
        let (name, _) = name(json, scope)?;
        let id = self.define(&name)?;
        let size = json["size"].as_u64().and_then(|size| usize::try_from(size).ok());
        let size = size.ok_or_else(|| format!("fixed `{}` has no size", name.full))?;
        self.arena.set(id, Node::Fixed { name, size, logical: logical(json) });
        Ok(id)
    }

    fn define(&mut self, name: &Name) -> Result<NodeId, String> {
        let id = self.arena.add(Node::Pending);
        match self.names.insert(name.full.clone(), id) {
            None => Ok(id),
            Some(_) => Err(format!("the type `{}` is defined twice", name.full)),
        }
    }
}

fn name(json: &Value, scope: NameScope<'_>) -> Result<(Name, String), String> {
    let written = json["name"].as_str().ok_or("a named type has no name")?;
    let namespace = json["namespace"].as_str().unwrap_or(scope.namespace);
    let scope = NameScope { namespace, ..scope };
    let full = scope.full_name(written);
    let namespace = full.rsplit_once('.').map_or("", |(namespace, _)| namespace).to_owned();
    let aliases = strings(&json["aliases"]);
    let aliases = aliases.iter().map(|alias| NameScope { namespace: &namespace, ..scope }.full_name(alias)).collect();
    Ok((Name { full, aliases }, namespace))
}

fn strings(json: &Value) -> Vec<String> {
    let listed = json.as_array().map(Vec::as_slice).unwrap_or_default();
    listed.iter().filter_map(Value::as_str).map(str::to_owned).collect()
}

fn logical(json: &Value) -> Option<Logical> {
    let digits = |key: &str| json[key].as_u64().map_or(0, |digits| digits.try_into().unwrap_or(u32::MAX));
    Some(match json["logicalType"].as_str()? {
        "decimal" => Logical::Decimal { precision: digits("precision"), scale: digits("scale") },
        "uuid" => Logical::Uuid,
        "duration" => Logical::Duration,
        name => Time::named(name).map_or_else(|| Logical::Other(name.to_owned()), Logical::Time),
    })
}
