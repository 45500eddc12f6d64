package containers

// The entries of a database container's volume that both `zeroctl containers seed` and `zeroagent supervise` use.
const (
	VolumeRecord  = "volume.json" // exists once the volume has had a server
	VolumeData    = "mysql"
	VolumeStaging = "mysql.new"    // becomes VolumeData when it is complete
	VolumeFirst   = "first-server" // asks for the first SQL scripts, and has the name of their database
)
