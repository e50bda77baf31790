"""The libraries of all tests that run the real programs. tests/system/README.md lists them."""
