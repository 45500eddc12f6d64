// Package work describes every kind of long work in one form, which it derives from that kind's own record.
// The status, the console and the commands that wait all show this form.
package work
