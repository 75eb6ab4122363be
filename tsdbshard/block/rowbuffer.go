package block

// rowBufferPart is the length from which a rowBuffer begins another part.
const rowBufferPart = 256 << 10

// rowBuffer holds a row for each series of a tenant, in parts of whole rows. A single slice would be copied as it
// grows. Nothing interrupts a copy, so a garbage collection would stop all writes until hundreds of MB have moved.
type rowBuffer [][]byte

// next returns the part to which the next row must be appended.
func (b *rowBuffer) next() *[]byte {
	if len(*b) == 0 {
		*b = append(*b, nil) // most tenants are small
	} else if len((*b)[len(*b)-1]) >= rowBufferPart {
		*b = append(*b, make([]byte, 0, rowBufferPart+rowBufferPart/32))
	}
	return &(*b)[len(*b)-1]
}
