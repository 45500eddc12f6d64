package child

import "errors"

// ErrTableChanged means that mariadb-backup has given up because of a concurrent schema change. Another run may succeed.
var ErrTableChanged = errors.New("a table was probably rebuilt, renamed or dropped during the copy")
