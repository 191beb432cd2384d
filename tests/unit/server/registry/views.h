/* Compares the views of silos that were made without reading the record with those that reading gives. */
#ifndef QVT_TESTS_UNIT_SERVER_REGISTRY_VIEWS_H
#define QVT_TESTS_UNIT_SERVER_REGISTRY_VIEWS_H

#include "server/mirror/registry.h"

/* Each member is what silo_view_parse reads from view->image, and each text is the same memory of the image. */
void expect_as_parsed(const struct registry_silo *view);

#endif
