// Package sqlscan splits a statement into tokens. It finds names and literals, and knows no grammar.
// The proxy has tokenizers of its own, which are faster and read a statement in pieces.
package sqlscan
