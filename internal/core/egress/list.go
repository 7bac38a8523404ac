package egress

// list is an intrusive doubly linked list. Unlike container/list it does not
// allocate when an item moves between lists, which happens on every request.
type list[T any] struct {
	front, back *link[T]
	size        int
}

// link is an item's membership in at most one list.
type link[T any] struct {
	item       *T
	list       *list[T]
	prev, next *link[T]
}

func (l *list[T]) pushFront(k *link[T], item *T) {
	k.remove()
	l.insert(k, item, nil, l.front)
}

func (l *list[T]) pushBack(k *link[T], item *T) {
	k.remove()
	l.insert(k, item, l.back, nil)
}

func (l *list[T]) insert(k *link[T], item *T, prev, next *link[T]) {
	*k = link[T]{item: item, list: l}
	l.join(prev, k)
	l.join(k, next)
	l.size++
}

// join makes two links neighbors. nil stands for an end of the list.
func (l *list[T]) join(prev, next *link[T]) {
	if prev == nil {
		l.front = next
	} else {
		prev.next = next
	}
	if next == nil {
		l.back = prev
	} else {
		next.prev = prev
	}
}

// remove takes k out of its list, if it is in one.
func (k *link[T]) remove() {
	if k.list != nil {
		k.list.join(k.prev, k.next)
		k.list.size--
		*k = link[T]{}
	}
}
