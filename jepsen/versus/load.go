package main

// accounts is how many accounts, or keys, the calls are about.
const accounts = 1000

// pair gives two different accounts for a call.
func pair(caller, n int) (from, to int) {
	i := caller*31 + n
	return i % accounts, (i*7 + 1) % accounts
}

// writeThenRead is the work of a caller who writes, and then reads at the same node.
const writeThenRead = "write, then read"

// perform makes the calls of one piece of work.
func perform(work string, write, read func() error) error {
	switch work {
	case "write":
		return write()
	case "read":
		return read()
	}
	if err := write(); err != nil {
		return err
	}
	return read()
}
