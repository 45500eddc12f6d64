// Package agentpb holds the messages and clients of zeroagent's gRPC API, generated from agentrpc.proto.
//
// Generating needs protoc, protoc-gen-go and protoc-gen-go-grpc. The generated files name the versions.
package agentpb

//go:generate protoc --go_out=paths=source_relative:. --go-grpc_out=paths=source_relative:. agentrpc.proto
