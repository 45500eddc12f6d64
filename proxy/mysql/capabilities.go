package mysql

import "github.com/zerokeeper/zero/proxy/mysql/packet"

const (
	// capAdvertised is offered to every client. The handshake adds TLS, compression and query
	// attributes.
	capAdvertised = packet.CapLongPassword | packet.CapFoundRows | packet.CapLongFlag | packet.CapConnectWithDB | packet.CapNoSchema | packet.CapODBC |
		packet.CapLocalFiles | packet.CapIgnoreSpace | packet.CapProtocol41 | packet.CapInteractive | packet.CapIgnoreSigpipe | packet.CapTransactions |
		packet.CapSecureConn | packet.CapMultiStmts | packet.CapMultiResults | packet.CapPSMultiResults | packet.CapPluginAuth | packet.CapConnectAttrs |
		packet.CapAuthLenenc | packet.CapSessionTrack | packet.CapDeprecateEOF | capExpiredPasswords
	// capExpiredPasswords says that the client can change an expired password.
	capExpiredPasswords uint32 = 1 << 22
	// extAdvertised are those of MariaDB's capabilities that the proxy offers if the server has them.
	extAdvertised = packet.ExtBulk | packet.ExtMetadata
)
