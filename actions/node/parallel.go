package node

import (
	"sync"
)

// Parallel runs functions concurrently, because most of the time of a query is spent
// starting a program on the host. It returns the first error, in the order of the functions.
func Parallel(functions ...func() error) error {
	errs := make([]error, len(functions))
	var all sync.WaitGroup
	for i, f := range functions {
		if isLast := i == len(functions)-1; isLast { // That saves a goroutine, whose stack would have to grow.
			errs[i] = f()
			break
		}
		all.Go(func() { errs[i] = f() })
	}
	all.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}
