// Package input reads what an operator gives a command: files, the standard input, references to secrets, and answers to
// questions.
package input
