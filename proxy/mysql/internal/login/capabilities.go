package login

import "github.com/zerokeeper/zero/proxy/mysql/packet"

const (
	// OfferedCaps is offered to every client. The handshake adds TLS, compression and query
	// attributes.
	OfferedCaps = packet.CapLongPassword | packet.CapFoundRows | packet.CapLongFlag | packet.CapConnectWithDB | packet.CapNoSchema | packet.CapODBC |
		packet.CapLocalFiles | packet.CapIgnoreSpace | packet.CapProtocol41 | packet.CapInteractive | packet.CapIgnoreSigpipe | packet.CapTransactions |
		packet.CapSecureConn | packet.CapMultiStmts | packet.CapMultiResults | packet.CapPSMultiResults | packet.CapPluginAuth | packet.CapConnectAttrs |
		packet.CapAuthLenenc | packet.CapSessionTrack | packet.CapDeprecateEOF | CapExpiredPasswords
	// CapExpiredPasswords says that the client can change an expired password.
	CapExpiredPasswords uint32 = 1 << 22
	// ExtendedCaps are those of MariaDB's capabilities that the proxy offers if the server has them.
	ExtendedCaps = packet.ExtBulk | packet.ExtMetadata
)
