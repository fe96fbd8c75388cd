//! The words that the manifest's package names and the generators' identifiers must avoid, separated by white space.

/// The keywords of Python.
pub const PYTHON_KEYWORDS: &str = "False None True and as assert async await break class continue def del elif else \
    except finally for from global if import in is lambda nonlocal not or pass raise return try while with yield";

/// The modules that a Python package of the same name would hide, or be hidden by.
pub const PYTHON_MODULES: &str = include_str!("python-modules.txt");

/// The keywords and literals of Java.
pub const JAVA_KEYWORDS: &str = "_ abstract assert boolean break byte case catch char class const continue default do \
    double else enum extends false final finally float for goto if implements import instanceof int interface long \
    native new null package private protected public return short static strictfp super switch synchronized this throw \
    throws transient true try void volatile while";
