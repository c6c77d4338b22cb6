/* Memory that several processes map is one again after a restart. */
#include "shares.h"

#include <pthread.h>
#include <semaphore.h>

enum { PAGE = 4096, OCTETS = 3 * PAGE };

/* The child maps only the last page, which the parent has never touched, and has no descriptor. */
static void share(char *memory, int file)
{
    char *last = memory + 2 * PAGE;
    MUST(memory != MAP_FAILED);
    strcpy(memory, "parent");
    pid_t child = member();
    if (!child) {
        close(file);
        MUST(munmap(memory, 2 * PAGE) == 0);
        strcpy(last, "before");
        hold();
        strcat(last, " after");
        done();
    }
    hold();
    MUST(status_of(child) == 0 && !strcmp(memory, "parent") && !strcmp(last, "before after"));
    if (file >= 0) {
        MUST(lseek(file, 2 * PAGE, SEEK_SET) > 0);
        expect(file, "before after");
    }
}

static char *mapped(int file)
{
    MUST(ftruncate(file, OCTETS) == 0);
    return mmap(NULL, OCTETS, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
}

static void anonymous(void)
{
    share(shared_memory(OCTETS), -1);
}

static void memfd(void)
{
    int file = memfd_create("shared", MFD_ALLOW_SEALING);
    char *memory = mapped(file);
    MUST(fcntl(file, F_ADD_SEALS, F_SEAL_FUTURE_WRITE) == 0);
    share(memory, file);
    MUST(fcntl(file, F_GET_SEALS) == F_SEAL_FUTURE_WRITE);
}

static void unlinked(void)
{
    int file = open("file", O_RDWR | O_CREAT, 0600);
    MUST(unlink("file") == 0);
    share(mapped(file), file);
}

static const char *own_name(void)
{
    static char name[32];
    snprintf(name, sizeof name, "/ccr-shares-%d", first);
    return name;
}

static void posix(void)
{
    int file = shm_open(own_name(), O_RDWR | O_CREAT, 0600);
    char *memory = mapped(file);
    close(file);
    share(memory, -1);
    MUST(shm_unlink(own_name()) == 0);
}

static void semaphore(void)
{
    sem_t *named;
    if (!member()) {
        UNTIL((named = sem_open(own_name(), 0)) != SEM_FAILED);
        hold();
        MUST(sem_post(named) == 0);
        done();
    }
    named = sem_open(own_name(), O_CREAT, 0600, 1);
    hold();
    UNTIL(others->done);
    MUST(sem_trywait(named) == 0 && sem_trywait(named) == 0 && sem_trywait(named) == -1 && sem_unlink(own_name()) == 0);
}

static void mutex(void)
{
    pthread_mutex_t *lock = shared_memory(sizeof *lock);
    pthread_mutexattr_t how;
    pthread_mutexattr_init(&how);
    pthread_mutexattr_setpshared(&how, PTHREAD_PROCESS_SHARED);
    pthread_mutexattr_setrobust(&how, PTHREAD_MUTEX_ROBUST);
    MUST(pthread_mutex_init(lock, &how) == 0 && pthread_mutex_lock(lock) == 0);
    pid_t child = member();
    if (!child) {
        others->held++;
        MUST(pthread_mutex_lock(lock) == 0);
        done();
    }
    hold();
    MUST(!others->done && pthread_mutex_unlock(lock) == 0 && status_of(child) == 0);
    MUST(pthread_mutex_lock(lock) == EOWNERDEAD);
}

static char *mapped_by_name(const char *name)
{
    int file = open(name, O_RDWR | O_CREAT, 0600);
    char *memory = mapped(file);
    MUST(memory != MAP_FAILED && close(file) == 0);
    return memory;
}

static void two_names(void)
{
    if (!member()) {
        UNTIL(access("other", F_OK) == 0);
        mapped_by_name("other");
        hold();
        done();
    }
    mapped_by_name("file");
    MUST(link("file", "other") == 0 && unlink("file") == 0);
    hold();
}

KINDS({"anonymous", anonymous}, {"memfd", memfd}, {"unlinked", unlinked}, {"posix", posix}, {"semaphore", semaphore},
      {"mutex", mutex}, {"two-names", two_names})
