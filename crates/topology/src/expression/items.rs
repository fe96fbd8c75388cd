//! Reads Rust items without their bodies, which may be nested too deeply for the parser.

use std::collections::BTreeSet;

use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};
use syn::visit::Visit;

/// The most tokens that the head of an item may have, which bounds the recursion of the parser.
const MAX_TOKENS: usize = 400;

/// The top-level items of a file that can be parsed once their bodies are empty.
pub(crate) fn parse_items(text: &str) -> Option<Vec<syn::Item>> {
    let (mut items, mut head) = (Vec::new(), Vec::new());
    for token in text.parse::<TokenStream>().ok()? {
        // An attribute, such as a line of documentation.
        if matches!((&head[..], &token), ([TokenTree::Punct(_), ..], TokenTree::Group(_))) {
            head.clear();
            continue;
        }
        let is_import = head.iter().any(|token| matches!(token, TokenTree::Ident(word) if word == "use"));
        let is_body = !is_import && matches!(&token, TokenTree::Group(group) if group.delimiter() == Delimiter::Brace);
        let is_end = is_body || matches!(&token, TokenTree::Punct(sign) if sign.as_char() == ';');
        head.push(if is_body { Group::new(Delimiter::Brace, TokenStream::new()).into() } else { token });
        if is_end || head.len() > MAX_TOKENS {
            let tokens: TokenStream = head.drain(..).collect();
            items.extend(is_small(tokens.clone()).then(|| syn::parse2(tokens).ok()).flatten());
        }
    }
    Some(items)
}

fn is_small(tokens: TokenStream) -> bool {
    let (mut pending, mut count) = (vec![tokens], 0);
    while let Some(tokens) = pending.pop() {
        for token in tokens {
            count += if matches!(&token, TokenTree::Punct(sign) if sign.as_char() == '<') { 8 } else { 1 };
            if let TokenTree::Group(group) = token {
                pending.push(group.stream());
            }
        }
    }
    count <= MAX_TOKENS
}

/// Adds every identifier of an item.
pub(crate) fn words(item: &syn::Item, words: &mut BTreeSet<String>) {
    struct Words<'w>(&'w mut BTreeSet<String>);

    impl Visit<'_> for Words<'_> {
        fn visit_ident(&mut self, ident: &syn::Ident) {
            self.0.insert(ident.to_string());
        }
    }
    Words(words).visit_item(item);
}
