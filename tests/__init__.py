"""The Python tests, as one package. tests/system/README.md says how to run them."""
