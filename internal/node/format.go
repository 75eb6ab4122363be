package node

import "github.com/quorate/quorate"

// format returns the format in which this node writes logs and files. It is the one
// that the cluster uses, according to the node's map.
func (n *Node) format() quorate.Format {
	if meta := n.metaOf.Load(); meta != nil {
		return meta.Client.Map().Format()
	}
	return quorate.OldestFormat
}

// formats returns the formats that this node agrees to use. An operator may hold back
// newer ones.
func (n *Node) formats() quorate.FormatRange {
	supported := quorate.SupportedFormats()
	if held := n.live.Current().Cluster.HoldFormat; held > 0 {
		supported.Newest = min(supported.Newest, quorate.Format(held))
	}
	return supported
}
