// Package storage defines the settings of the backup storage, and opens it. All programs use this one definition.
//
// A daemon has --backup-storage and --backup-s3-endpoint. zeroctl has --storage and --s3-endpoint, and reads the daemons' variables.
package storage
