// Package clip shortens texts to a number of bytes without splitting a UTF-8 character.
// A shortened text is a copy, so storing it does not keep the long text in memory.
package clip
