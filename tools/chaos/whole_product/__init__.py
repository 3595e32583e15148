"""The whole-product test. tools/chaos/README.md describes it; tools/chaos/product runs it."""
