//! Compiles and runs the examples on the engine's pages. They read `cib.xml` in this package.

#[cfg(doctest)]
#[doc = include_str!("../../../docs/engine/rust.md")]
struct Manual;

#[cfg(doctest)]
#[doc = include_str!("../../README.md")]
struct Readme;
