package password

import (
	"crypto/subtle"
	"encoding/binary"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"golang.org/x/crypto/argon2"
	"golang.org/x/text/unicode/norm"
)

// saltBytes is the length of the salt at the start of a stored hash. secretBytes is the length of the password's
// HMAC, which argon2id hashes in place of the password.
const saltBytes, secretBytes = 16, 32

const hashBytes = 32

// cost holds the parameters of argon2id. A stored hash is its salt, its digest and its cost.
type cost struct {
	memoryKiB       uint32
	passes, threads uint8
}

var (
	// currentCost is for new hashes: 19 MiB and two passes, as OWASP advises.
	currentCost = cost{19 << 10, 2, 1}
	// legacyCost applies to stored hashes that do not record their cost. It must never change.
	legacyCost = cost{19 << 10, 2, 1}
)

const (
	// An encoded cost is the algorithm, followed by the fields of cost.
	costBytes = 7
	argon2id  = 1
	// maxMemoryKiB and maxPasses bound the work that a damaged hash can cause.
	maxMemoryKiB, maxPasses = 256 << 10, 16
)

func (c cost) appendTo(b []byte) []byte {
	return append(binary.BigEndian.AppendUint32(append(b, argon2id), c.memoryKiB), c.passes, c.threads)
}

func parseCost(b []byte) (c cost, ok bool) {
	if len(b) == 0 {
		return legacyCost, true
	}
	if len(b) != costBytes || b[0] != argon2id {
		return c, false
	}
	c = cost{binary.BigEndian.Uint32(b[1:]), b[5], b[6]}
	return c, c.memoryKiB <= maxMemoryKiB && c.passes >= 1 && c.passes <= maxPasses && c.threads >= 1
}

// Hasher hashes passwords in a child process of low priority. A hash occupies a core and memory for 40 ms, which
// would delay the node's other requests if it ran at normal priority. If the child process cannot be started, or
// the Hasher is nil, the node computes the hash itself.
type Hasher struct {
	command []string

	mu      sync.Mutex
	process *os.Process // nil while none runs
	in      io.WriteCloser
	out     io.Reader
}

// NewHasher returns a Hasher whose child process runs the given command, which must call Serve. Without a command,
// the child process is the current program.
func NewHasher(command ...string) *Hasher {
	if len(command) == 0 {
		command = []string{"/proc/self/exe", serve}
	}
	return &Hasher{command: command}
}

const (
	serve = "hash-password"
	// niceness gives a hash a tenth of a busy core.
	niceness = 10
	// idleTime is how long the process waits for another password before it ends.
	idleTime = 10 * time.Second
)

// Serve is the main loop of a Hasher's child process, and exits the process when it is done. If the program was not
// started by a Hasher, Serve returns at once.
func Serve() {
	if len(os.Args) != 2 || os.Args[1] != serve {
		return
	}
	idle := time.AfterFunc(idleTime, func() { os.Exit(0) })
	input := make([]byte, saltBytes+secretBytes+costBytes)
	for {
		if _, err := io.ReadFull(os.Stdin, input); err != nil {
			os.Exit(0)
		}
		idle.Stop()
		_, _ = os.Stdout.Write(work(input))
		idle.Reset(idleTime)
	}
}

// HashWithParameters returns the salt, the hash of a password and the parameters of the hash function. The hash
// depends on key, which is stored elsewhere, so the result alone cannot be used to guess the password.
func (h *Hasher) HashWithParameters(key, salt []byte, password string) []byte {
	return currentCost.appendTo(h.hash(key, salt, password, currentCost))
}

func (h *Hasher) hash(key, salt []byte, password string, c cost) []byte {
	input := c.appendTo(append(salt[:saltBytes:saltBytes], mac(key, norm.NFKC.String(password))...))
	hash, err := h.ask(input)
	if err != nil {
		hash = work(input)
	}
	return append(salt[:saltBytes:saltBytes], hash...)
}

// Is reports whether the password matches a stored hash, with or without parameters. It takes equally long for a nil
// hash, so that its duration does not reveal whether a user exists.
func (h *Hasher) Is(key, hash []byte, password string) bool {
	const end = saltBytes + hashBytes
	c, ok := parseCost(hash[min(end, len(hash)):])
	if !ok || len(hash) < end {
		hash, c = make([]byte, end), currentCost
	}
	return subtle.ConstantTimeCompare(h.hash(key, hash, password, c), hash[:end]) == 1
}

// ask has the child process hash the input. If the process has exited, ask restarts it and tries once more.
func (h *Hasher) ask(input []byte) ([]byte, error) {
	if h == nil {
		return nil, exec.ErrNotFound
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	var err error
	hash := make([]byte, hashBytes)
	for range 2 {
		if h.process == nil {
			if err := h.start(); err != nil {
				return nil, err
			}
		}
		if _, err = h.in.Write(input); err == nil {
			_, err = io.ReadFull(h.out, hash)
		}
		if err == nil {
			return hash, nil
		}
		_ = h.process.Kill()
		h.process = nil
	}
	return nil, err
}

func (h *Hasher) start() (err error) {
	cmd := exec.Command(h.command[0], h.command[1:]...)
	cmd.Env = []string{}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that Setpriority covers all of its threads
	if h.in, err = cmd.StdinPipe(); err != nil {
		return err
	}
	if h.out, err = cmd.StdoutPipe(); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	h.process = cmd.Process
	_ = syscall.Setpriority(syscall.PRIO_PGRP, cmd.Process.Pid, niceness)
	go func() { _ = cmd.Wait() }() // it ends when it is idle
	return nil
}

// work hashes the input: a salt, a secret and a valid cost.
func work(input []byte) []byte {
	salt, secret := input[:saltBytes], input[saltBytes:saltBytes+secretBytes]
	c, _ := parseCost(input[saltBytes+secretBytes:])
	return argon2.IDKey(secret, salt, uint32(c.passes), c.memoryKiB, c.threads, hashBytes)
}
