// Package console drives Chromium through the pages of `zeroctl console`, against a real fleet. It has only tests.
//
// A script error, a request to another address and a serious finding of axe fail a test.
// With -long the tests also hold the console to its stated times, and wait for a restore drill. With -pictures they write the manual's screenshots.
package console
