package kernel

import "math"

// Operation is an operation of a value and a constant.
type Operation struct {
	Operator Operator
	Constant float64
	// ConstantFirst puts the constant on the left.
	ConstantFirst bool
	// Bool makes a comparison return 1 or 0 instead of filtering.
	Bool bool
}

// Operator is a binary operator for numbers.
type Operator uint8

// The operators, with comparisons last. Messages between nodes contain these numbers.
const (
	Add Operator = iota
	Subtract
	Multiply
	Divide
	Power
	Modulo
	Equal
	NotEqual
	Greater
	Less
	GreaterOrEqual
	LessOrEqual
)

func (o Operation) dropsName() bool { return o.Operator < Equal || o.Bool }

// apply applies the operation to a row.
func (o Operation) apply(row []float64) {
	for i, v := range row {
		if !IsMissing(v) {
			row[i] = o.of(v)
		}
	}
}

func (o Operation) of(v float64) float64 {
	left, right := v, o.Constant
	if o.ConstantFirst {
		left, right = right, left
	}
	var holds bool
	switch o.Operator {
	case Add:
		return left + right
	case Subtract:
		return left - right
	case Multiply:
		return left * right
	case Divide:
		return left / right
	case Power:
		return math.Pow(left, right)
	case Modulo:
		return math.Mod(left, right)
	case Equal:
		holds = left == right
	case NotEqual:
		holds = left != right
	case Greater:
		holds = left > right
	case Less:
		holds = left < right
	case GreaterOrEqual:
		holds = left >= right
	case LessOrEqual:
		holds = left <= right
	}
	switch {
	case o.Bool && holds:
		return 1
	case o.Bool:
		return 0
	case holds:
		return v
	}
	return Missing()
}
