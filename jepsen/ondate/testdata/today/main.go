// Today prints the date.
package main

import (
	"fmt"
	"time"
)

func main() { fmt.Println(time.Now().UTC().Format(time.DateOnly)) }
