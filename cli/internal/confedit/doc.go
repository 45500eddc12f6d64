// Package confedit changes the text of a configuration, and keeps its comments and its layout. Only a section in flow style
// that an edit must enter is rewritten, in block style.
package confedit
