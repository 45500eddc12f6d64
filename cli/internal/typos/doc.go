// Package typos notices input that is valid, but probably not meant: a repeated flag, or a space after a secret.
package typos
