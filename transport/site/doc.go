// Package site has the messages with which zeroctl, keepers and agents manage a host group's source or second site.
package site
