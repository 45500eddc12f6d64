package durable

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/windows"
)

// errLocked is what tryLock returns for a file that is locked already.
const errLocked = windows.ERROR_LOCK_VIOLATION

func tryLock(f *os.File) error {
	const flags = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	return windows.LockFileEx(windows.Handle(f.Fd()), flags, 0, 1, 0, new(windows.Overlapped))
}

// setMode gives a file that others must not read an access list with only this user and the system.
// Any other file inherits the list of its directory.
func setMode(f *os.File, perm fs.FileMode) error {
	if perm&0o004 != 0 {
		return nil
	}
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return os.NewSyscallError("GetTokenInformation", err)
	}
	descriptor, err := windows.SecurityDescriptorFromString("D:P(A;;FA;;;" + user.User.Sid.String() + ")(A;;FA;;;SY)")
	if err != nil {
		return os.NewSyscallError("ConvertStringSecurityDescriptor", err)
	}
	list, _, err := descriptor.DACL()
	if err == nil {
		const what = windows.DACL_SECURITY_INFORMATION | windows.PROTECTED_DACL_SECURITY_INFORMATION
		err = windows.SetNamedSecurityInfo(f.Name(), windows.SE_FILE_OBJECT, what, nil, nil, list, nil)
	}
	return os.NewSyscallError("SetNamedSecurityInfo", err)
}

// rename returns once the new name is on disk.
func rename(from, to string) error {
	source, badSource := windows.UTF16PtrFromString(from)
	target, badTarget := windows.UTF16PtrFromString(to)
	err := errors.Join(badSource, badTarget)
	if err == nil {
		err = windows.MoveFileEx(source, target, windows.MOVEFILE_REPLACE_EXISTING|windows.MOVEFILE_WRITE_THROUGH)
	}
	if err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	return nil
}

// syncDir does nothing, because Windows refuses to flush a directory that is open for reading.
func syncDir(string) error { return nil }
