/* The basic rules on the mirror alone. */
#include "tests/unit/server/propose/scene.h"
#include "tests/unit/server/propose/basic_rules.h"

static qvt_status run(void *data, const struct command *command, qvt_error *error)
{
    struct scene *scene = data;
    qvt_status status = scene_run(scene, command);
    *error = scene->error;
    return status;
}

static const struct mirror *settle(void *data)
{
    return ((const struct scene *)data)->mirror;
}

static void close_scene(void *data)
{
    scene_deinit(data);
}

static void open_scene(struct basic_rules_world *world)
{
    static struct scene scene;
    scene_init(&scene);
    *world = (struct basic_rules_world){run, settle, close_scene, &scene};
}

int main(int argc, char **argv)
{
    return basic_rules_run("server/propose/basic_rules", open_scene, argc, argv);
}
