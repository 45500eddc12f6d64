// Package text writes lines, fields and aligned tables for people. It escapes control characters, so that no text from
// another host can control the terminal.
package text
