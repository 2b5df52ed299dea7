package main

// accounts is how many accounts, or keys, the calls are about.
const accounts = 1000

// pair gives two different accounts for a call.
func pair(caller, n int) (from, to int) {
	i := caller*31 + n
	return i % accounts, (i*7 + 1) % accounts
}
