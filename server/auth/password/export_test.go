package password

// Works says whether the process makes hashes.
func (h *Hasher) Works() bool {
	_, err := h.ask(currentCost.appendTo(make([]byte, saltBytes+secretBytes)))
	return err == nil
}

// HashWithCost is HashWithParameters of a release with other parameters.
func (h *Hasher) HashWithCost(key, salt []byte, password string, memoryKiB uint32, passes uint8) []byte {
	c := cost{memoryKiB, passes, 1}
	return c.appendTo(h.hash(key, salt, password, c))
}
