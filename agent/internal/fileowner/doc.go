// Package fileowner reads a file's owner, for the packages that zeroctl imports and that must thus compile on Windows too.
package fileowner
