//! The target that a package must have. It is never built.

fn main() {}
