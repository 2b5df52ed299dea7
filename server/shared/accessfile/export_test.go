package accessfile

import (
	"bytes"
	"slices"
)

// NodesPerPiece is how many nodes EncodeYAML encodes at once.
const NodesPerPiece = nodesPerPiece

// EncodeAtOnce is a reference implementation of EncodeYAML and EncodeJSON, which builds the tree of the whole file.
func (u Universe) EncodeAtOnce() (inYAML, inJSON []byte, err error) {
	whole := document(u.sortedNodes(), parents(u.Nodes))
	var b bytes.Buffer
	appendJSON(&b, whole, "")
	b.WriteByte('\n')
	inYAML, err = encodeYAML(whole)
	return inYAML, b.Bytes(), err
}

// FromCluster converts a cluster as a dump does, from pages of one node.
func FromCluster(c Cluster) (Universe, error) {
	var pages []Universe
	for exported := range slices.Chunk(c.Nodes, 1) {
		page, err := FromExport(exported)
		if err != nil {
			return Universe{}, err
		}
		pages = append(pages, page)
	}
	return Join(pages, c.Permissions)
}
