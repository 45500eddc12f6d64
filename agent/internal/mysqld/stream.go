package mysqld

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"
)

const copyBuffer = 256 << 10

// Pack writes a directory to w. It refuses a link, which could lead to a file that is not the copy's.
func Pack(ctx context.Context, dir string, w io.Writer) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	out, buffer := tar.NewWriter(w), make([]byte, copyBuffer)
	now := time.Now().Truncate(time.Second) // tar warns of each file without a time
	err = fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case entry.IsDir():
			return out.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: name + "/", Mode: 0o750, ModTime: now})
		case !entry.Type().IsRegular():
			return fmt.Errorf("%s in the copy is no regular file", name)
		}
		f, err := root.Open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		info, err := f.Stat()
		if err == nil {
			err = out.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o640, Size: info.Size(), ModTime: now})
		}
		if err == nil {
			_, err = io.CopyBuffer(out, cancellable{ctx, f}, buffer)
		}
		return err
	})
	if err != nil {
		return err
	}
	return out.Close()
}

// Unpack fills an empty directory from the stream of Pack. No name leads out of the directory. An error of r is returned as it is.
func Unpack(ctx context.Context, r io.Reader, dir string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	in, buffer := tar.NewReader(cancellable{ctx, r}), make([]byte, copyBuffer)
	for {
		h, err := in.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
		case h.Typeflag == tar.TypeDir:
			err = root.Mkdir(h.Name, 0o750)
		case h.Typeflag == tar.TypeReg:
			var f *os.File
			if f, err = root.OpenFile(h.Name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o640); err == nil {
				err = errors.Join(writeSparse(f, in, h.Size, buffer), f.Close())
			}
		default:
			err = fmt.Errorf("%.200q in the backup is neither a file nor a directory", h.Name)
		}
		if err != nil {
			return err
		}
	}
}

// cancellable is a reader that ends with a context.
type cancellable struct {
	ctx  context.Context
	from io.Reader
}

func (c cancellable) Read(p []byte) (int, error) {
	if err := context.Cause(c.ctx); err != nil {
		return 0, err
	}
	return c.from.Read(p)
}
