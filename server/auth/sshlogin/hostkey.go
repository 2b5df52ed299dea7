package sshlogin

import (
	"crypto/ed25519"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/crypto/ssh"

	"acquired/proto/fault"
	"acquired/server/shared/durable"
	"acquired/server/transport/pki"
)

const maxHostKeyFile = 64 << 10

// LoadOrCreateHostKey reads the host key from a file. If the file does not exist, it creates it atomically, with
// mode 0600 and a new Ed25519 key in OpenSSH's PEM format. If several callers race to create the file, all get the
// same key. If the file has other content, or its permissions are too open (see pki.IsKeyExposed), it returns
// fault.Invalid and leaves the file unchanged.
func LoadOrCreateHostKey(path string) (ssh.Signer, error) {
	key, err := loadHostKey(path)
	if !errors.Is(err, fs.ErrNotExist) {
		return key, err
	}
	if err := createHostKey(path); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, fmt.Errorf("create host key: %w", err)
	}
	return loadHostKey(path)
}

func loadHostKey(path string) (ssh.Signer, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open host key: %w", err)
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, fmt.Errorf("open host key: %w", err)
	}
	if mode := info.Mode(); !mode.IsRegular() || pki.IsKeyExposed(info) {
		return nil, fault.Invalid.New("host key %s has mode %v, but must be a file that only its owner and the agent's group can access, such as -rw-------", path, mode)
	}
	encoded, err := io.ReadAll(io.LimitReader(file, maxHostKeyFile))
	if err != nil {
		return nil, fmt.Errorf("read host key: %w", err)
	}
	key, err := ssh.ParsePrivateKey(encoded)
	if err != nil || key.PublicKey().Type() != ssh.KeyAlgoED25519 {
		return nil, fault.Invalid.New("host key %s is not an Ed25519 private key without passphrase", path)
	}
	return key, nil
}

func createHostKey(path string) error {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	block, err := ssh.MarshalPrivateKey(key, "acquired host key")
	if err != nil {
		return err
	}
	folder := filepath.Dir(path)
	file, err := os.CreateTemp(folder, "."+filepath.Base(path)+".*") // with mode 0600
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	if err := write(file, pem.EncodeToMemory(block)); err != nil {
		return err
	}
	// Link instead of renaming, because a rename would replace a key that another process has just created.
	if err := durable.LinkNew(file.Name(), path); err != nil {
		return err
	}
	return durable.SyncFolder(folder)
}

// write writes the content, syncs the file and closes it.
func write(file *os.File, content []byte) error {
	_, err := file.Write(content)
	if err == nil {
		err = file.Sync()
	}
	return errors.Join(err, file.Close())
}
