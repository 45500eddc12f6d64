package packet

// Capability flags of the handshake.
const (
	CapLongPassword    uint32 = 1 << 0 // MariaDB clears it in its greeting to announce its extended flags
	CapFoundRows       uint32 = 1 << 1
	CapLongFlag        uint32 = 1 << 2
	CapConnectWithDB   uint32 = 1 << 3
	CapNoSchema        uint32 = 1 << 4
	CapCompress        uint32 = 1 << 5 // zlib
	CapODBC            uint32 = 1 << 6
	CapLocalFiles      uint32 = 1 << 7
	CapIgnoreSpace     uint32 = 1 << 8
	CapProtocol41      uint32 = 1 << 9
	CapInteractive     uint32 = 1 << 10
	CapSSL             uint32 = 1 << 11
	CapIgnoreSigpipe   uint32 = 1 << 12
	CapTransactions    uint32 = 1 << 13
	CapSecureConn      uint32 = 1 << 15
	CapMultiStmts      uint32 = 1 << 16
	CapMultiResults    uint32 = 1 << 17
	CapPSMultiResults  uint32 = 1 << 18
	CapPluginAuth      uint32 = 1 << 19
	CapConnectAttrs    uint32 = 1 << 20
	CapAuthLenenc      uint32 = 1 << 21
	CapSessionTrack    uint32 = 1 << 23
	CapDeprecateEOF    uint32 = 1 << 24
	CapZstd            uint32 = 1 << 26
	CapQueryAttributes uint32 = 1 << 27 // MySQL from 8.0.23 on
)

// MariaDB's extended capabilities. Server and client announce them by clearing CapLongPassword.
const (
	ExtBulk     uint32 = 1 << 2 // ComStmtBulkExecute
	ExtMetadata uint32 = 1 << 3 // column definitions name types such as JSON, UUID and INET6
)

// Server status flags, as in OK and EOF packets.
const (
	StatusInTrans            uint16 = 1 << 0
	StatusAutocommit         uint16 = 1 << 1
	StatusMoreResults        uint16 = 1 << 3
	StatusCursorExists       uint16 = 1 << 6
	StatusLastRowSent        uint16 = 1 << 7
	StatusDBDropped          uint16 = 1 << 8
	StatusNoBackslashEscapes uint16 = 1 << 9
	StatusStateChanged       uint16 = 1 << 14
)

// Commands: the first byte of a client's packet.
const (
	ComSleep            = 0x00
	ComQuit             = 0x01
	ComInitDB           = 0x02
	ComQuery            = 0x03
	ComFieldList        = 0x04
	ComCreateDB         = 0x05
	ComDropDB           = 0x06
	ComRefresh          = 0x07
	ComShutdown         = 0x08
	ComStatistics       = 0x09
	ComProcessInfo      = 0x0a
	ComProcessKill      = 0x0c
	ComDebug            = 0x0d
	ComPing             = 0x0e
	ComChangeUser       = 0x11
	ComBinlogDump       = 0x12
	ComTableDump        = 0x13
	ComConnectOut       = 0x14
	ComRegisterSlave    = 0x15
	ComStmtPrepare      = 0x16
	ComStmtExecute      = 0x17
	ComStmtSendLongData = 0x18
	ComStmtClose        = 0x19
	ComStmtReset        = 0x1a
	ComSetOption        = 0x1b
	ComStmtFetch        = 0x1c
	ComDaemon           = 0x1d
	ComBinlogDumpGTID   = 0x1e
	ComResetConnection  = 0x1f
	ComStmtBulkExecute  = 0xfa
)

// First bytes of a server's packet.
const (
	HeadOK          = 0x00
	HeadAuthMore    = 0x01
	HeadLocalInfile = 0xfb
	HeadEOF         = 0xfe
	HeadERR         = 0xff
)

const (
	HeaderSize = 4         // u24 payload length, u8 sequence id
	MaxPayload = 1<<24 - 1 // of one physical packet; a payload of exactly this length is continued in the next
	saltSize   = 20

	PluginNative = "mysql_native_password"
)

// Types of columns and parameters.
const (
	TypeDecimal    = 0x00
	TypeTiny       = 0x01
	TypeShort      = 0x02
	TypeLong       = 0x03
	TypeFloat      = 0x04
	TypeDouble     = 0x05
	TypeNull       = 0x06
	TypeLongLong   = 0x08
	TypeInt24      = 0x09
	TypeYear       = 0x0d
	TypeBool       = 0xf4
	TypeNewDecimal = 0xf6
)
