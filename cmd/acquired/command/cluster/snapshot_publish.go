package cluster

import (
	"errors"
	"os"
)

// publishNew gives the finished file temporary its final name, and fails if that name is in use. It first tries a hard
// link, which is atomic.
//
// Many SMB and FUSE mounts have no hard links, and a plain rename could replace somebody else's file. So if the link
// fails, publishNew reserves the name by creating an empty file exclusively, and then renames over that file.
func publishNew(link func(from, to string) error, temporary, name string) error {
	if link(temporary, name) == nil {
		return nil
	}
	placeholder, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	err = placeholder.Close()
	if err == nil {
		err = os.Rename(temporary, name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}
