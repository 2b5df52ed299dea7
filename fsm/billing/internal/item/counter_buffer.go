package item

// Buffer keeps the items that Add and AddMaximum change in memory, so that each is written once. Until
// Flush, nothing else may read or change the items of the bill.
func (c *Counter) Buffer() { c.positions = make(map[Key]int) }

// Flush stores the buffered items, and ends buffering.
func (c *Counter) Flush() {
	for _, it := range c.buffered {
		items.Put(c.tx.Tx, *it)
	}
	c.buffered, c.positions = nil, nil
}

func (c *Counter) get(key Key) (it Item, exists bool) {
	if i, ok := c.positions[key]; ok {
		return *c.buffered[i], true
	}
	return items.Get(c.tx, key)
}

func (c *Counter) put(it Item) {
	i, isBuffered := c.positions[it.Key]
	switch {
	case isBuffered:
		*c.buffered[i] = it
	case c.positions != nil:
		c.positions[it.Key] = len(c.buffered)
		c.buffered = append(c.buffered, new(it))
	default:
		items.Put(c.tx.Tx, it)
	}
}
