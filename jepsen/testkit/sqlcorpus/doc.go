// Package sqlcorpus holds the texts in which all of zero's readers of SQL must find the same ends of strings, quoted
// names and comments. The readers are internal to different layers, so each one's tests call Fuzz.
package sqlcorpus
