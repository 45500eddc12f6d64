// Package users is "zeroctl user" and "zeroctl repair accounts". It keeps a user's account on the servers, its stored
// password and its entry in the configuration in step.
package users
